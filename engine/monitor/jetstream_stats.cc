#include "engine/monitor/jetstream_stats.h"

#include "engine/monitor/stream_walk.h"

namespace rubus {

StreamUsage all_streams(const JetStream& jetstream) {
  StreamUsage sum;
  sum.accounts = accounts_with_streams(jetstream).size();
  sum.shared_groups = shared_groups(jetstream);
  for (const auto& [account, streams] : jetstream.streams().accounts()) {
    sum.memory += streams->stored.memory;
    sum.file += streams->stored.file;
    sum.requests += streams->requests;
    sum.refusals += streams->refusals;
    sum.streams += streams->by_name.size();
    for (const auto& [name, home] : streams->by_name) {
      const StreamConfig& config = home->stream().config();
      if (config.max_bytes > 0) {
        (config.storage == StorageKind::memory ? sum.reserved_memory : sum.reserved_file) +=
            static_cast<std::uint64_t>(config.max_bytes);
      }
      const std::uint64_t consumers = home->state().consumers().counts().listed;
      sum.consumers += consumers;
      sum.messages += home->stream().messages().messages();
      sum.streams_led += home->log().is_leader() ? 1U : 0U;
      sum.consumers_led += home->log().is_leader() ? consumers : 0;
    }
  }
  return sum;
}

bool has_jetstream(const JetStream& jetstream, std::string_view account) {
  const auto found = jetstream.streams().accounts().find(account);
  return found != jetstream.streams().accounts().end() && found->second->is_enabled;
}

void write_usage(JsonWriter& json, const StreamUsage& usage, int api_level) {
  json.number("memory", usage.memory);
  json.number("storage", usage.file);
  json.number("reserved_memory", usage.reserved_memory);
  json.number("reserved_storage", usage.reserved_file);
  json.number("accounts", usage.accounts);
  json.number("ha_assets", usage.shared_groups);
  json.begin_object("api");
  json.number("level", std::int64_t{api_level});
  json.number("total", usage.requests);
  json.number("errors", usage.refusals);
  json.end_object();
}

void write_jetstream_config(JsonWriter& json, const JetstreamOptions& options,
                            bool shows_directory) {
  json.begin_object("config");
  json.number("max_memory", options.enabled ? options.max_memory_bytes : 0);
  json.number("max_storage", options.enabled ? options.max_file_bytes : 0);
  if (options.enabled) {
    json.text_if_set("store_dir", shows_directory ? options.store_dir : std::string());
    json.number_if_set("sync_interval", options.sync_interval.nanoseconds);
    json.truth_if_set("sync_always", options.sync_always);
    json.text_if_set("domain", options.domain);
    json.truth("compress_ok", true);
    json.text_if_set("unique_tag", options.unique_tag);
    json.truth_if_set("strict", options.strict);
  }
  json.end_object();
}

void write_jetstream_limits(JsonWriter& json, const JetstreamLimits& limits) {
  static constexpr JetstreamLimits usual{};
  const auto unusual = [&json](std::string_view key, std::int64_t value, std::int64_t otherwise) {
    json.number_if_set(key, value == otherwise ? 0 : value);
  };
  json.begin_object("limits");
  json.number_if_set("max_request_batch", limits.max_request_batch);
  json.number_if_set("max_ack_pending", limits.max_ack_pending);
  json.number_if_set("max_duplicate_window", limits.max_duplicate_window.nanoseconds);
  unusual("max_batch_inflight_per_stream", limits.max_batch_inflight_per_stream,
          usual.max_batch_inflight_per_stream);
  unusual("max_batch_inflight_total", limits.max_batch_inflight_total,
          usual.max_batch_inflight_total);
  unusual("max_batch_size", limits.max_batch_size, usual.max_batch_size);
  unusual("max_batch_timeout", limits.max_batch_timeout.nanoseconds,
          usual.max_batch_timeout.nanoseconds);
  json.number_if_set("max_ha_assets", limits.max_ha_assets);
  json.number_if_set("default_max_consumers", limits.default_max_consumers);
  json.end_object();
}

void write_jetstream(JsonWriter& json, const JetStream& jetstream, const JetstreamOptions& options,
                     MetaForm form) {
  json.begin_object("jetstream");
  if (options.enabled) {
    write_jetstream_config(json, options, form == MetaForm::document);
    json.begin_object("stats");
    write_usage(json, all_streams(jetstream), JetStreamContext::api_level);
    json.end_object();
    write_meta_group(json, "meta", jetstream, form);
    write_jetstream_limits(json, options.limits);
  }
  json.end_object();
}

}  // namespace rubus
