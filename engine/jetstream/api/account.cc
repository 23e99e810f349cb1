// $JS.API.INFO: the usage and the limits of an account.
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

AccountUsage local_usage(const AccountStreams& streams) {
  AccountUsage usage{streams.stored, 0, streams.requests, streams.refusals};
  for (const auto& [name, host] : streams.by_name) {
    if (host->group() == nullptr || host->group()->role() == RaftRole::leader) {
      usage.consumers += host->consumers().size();
    }
  }
  return usage;
}

void answer_account_info(ApiCall& call) {
  const AccountStreams& streams = call.streams;
  AccountUsage usage = local_usage(streams);
  usage.add(streams.remote);
  StoredBytes reserved;
  std::uint64_t count = 0;
  call.context.metadata->certain().for_each_stream(
      streams.account.name(), [&](GroupId /*group*/, const CatalogueStream& stream) {
        ++count;
        reserved.of(stream.config.storage) +=
            static_cast<std::uint64_t>(std::max<std::int64_t>(stream.config.max_bytes, 0));
      });
  call.context.work += count;
  call.answer(nullptr, [&](JsonWriter& json) {
    json.number("memory", usage.stored.memory);
    json.number("storage", usage.stored.file);
    json.number("reserved_memory", reserved.memory);
    json.number("reserved_storage", reserved.file);
    json.number("streams", count);
    json.number("consumers", usage.consumers);
    const AccountJetstream& limits = streams.limits;
    json.begin_object("limits");
    json.number("max_memory", limits.max_memory);
    json.number("max_storage", limits.max_file);
    json.number("max_streams", limits.max_streams);
    json.number("max_consumers", limits.max_consumers);
    json.number("max_ack_pending", limits.max_ack_pending);
    json.number("memory_max_stream_bytes", limits.memory_max_stream_bytes);
    json.number("storage_max_stream_bytes", limits.disk_max_stream_bytes);
    json.truth("max_bytes_required", limits.max_bytes_required);
    json.end_object();
    json.text_if_set("domain", call.context.step.options->jetstream.domain);
    json.begin_object("api");
    json.number("level", std::int64_t{JetStreamContext::api_level});
    json.number("total", usage.requests);
    json.number("errors", usage.refusals);
    json.end_object();
  });
}

}  // namespace rubus
