#include "io/import/stream_upload.h"

#include <algorithm>
#include <string>

#include "engine/archive/archive_writer.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "engine/text/go_text.h"
#include "io/client/json_view.h"
#include "io/import/import_error.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

// Returns the subject for the chunks.
std::string request_restore(ImportClient& client, const StreamReplica& plan,
                            const ConfigOverrides& overrides) {
  boost::json::object config = object_in(plan.asset.config).value_or(boost::json::object());
  if (overrides.replicas != 0) {
    config["num_replicas"] = overrides.replicas;
  }
  if (overrides.drops_placement) {
    config.erase("placement");
  }
  archive::StreamState state = plan.state;
  state.sources.clear();  // the archive has them
  const std::string body = R"({"config":)" + serialize(config) + R"(,"state":)" +
                           archive::stream_state_json(state) + R"(,"created":")" +
                           go_time_text(plan.asset.created) + "\"}";
  const StreamAnswer answer = client.request("$JS.API.STREAM.RESTORE." + plan.asset.name, body,
                                             api_errors::restore_name_in_use.error_code);
  if (answer.error != 0) {
    throw TransientImportError("an earlier import of " + plan.asset.name + " has not ended yet");
  }
  return std::string(string_of(answer.value, "deliver_subject"));
}

}  // namespace

bool is_on_target(ImportClient& client, const archive::Asset& stream) {
  const StreamAnswer info = client.request("$JS.API.STREAM.INFO." + stream.name, {},
                                           api_errors::stream_not_found.error_code);
  if (info.error == 0 && string_of(info.value, "created") != go_time_text(stream.created)) {
    throw ImportError("the target has a different stream with this name");
  }
  return info.error == 0;
}

void require_consumers(ImportClient& client, const StreamReplica& plan) {
  for (const ConsumerReplica& each : plan.consumers) {
    const archive::Asset& consumer = each.saved.asset;
    const boost::json::object config = object_in(consumer.config).value_or(boost::json::object());
    if (!string_of(config, "durable_name").empty() &&
        number_of(config, "inactive_threshold") == 0 &&
        client.request("$JS.API.CONSUMER.INFO." + plan.asset.name + "." + consumer.name, {},
                       api_errors::consumer_not_found.error_code)
                .error != 0) {
      throw ImportError("it was imported, but lacks a consumer; create that, or pass --skip " +
                        plan.asset.name + "/" + consumer.name);
    }
  }
}

void upload_stream(ImportClient& client, const StreamReplica& plan, const SourceStream& source,
                   const ConfigOverrides& overrides, const SourceStream::Progress& progress) {
  const std::string subject = request_restore(client, plan, overrides);
  // Chunks grow while they are acknowledged quickly, so that none times out on a slow link.
  const std::size_t chunk_size_max = client.chunk_size();
  std::size_t chunk_size = std::min(chunk_size_max, std::size_t{32} << 10U);
  archive::ArchiveWriter writer(archive::Format::natsarc, plan.asset, plan.state);
  const auto send_output = [&] {
    while (!writer.output().empty()) {
      const std::string_view chunk = writer.output().substr(0, chunk_size);
      const Instant sent_at = now_monotonic();
      client.request(subject, chunk);
      if (chunk.size() == chunk_size && now_monotonic() - sent_at < milliseconds(500)) {
        chunk_size = std::min(2 * chunk_size, chunk_size_max);
      }
      writer.consume(chunk.size());
    }
  };
  for (const ConsumerReplica& consumer : plan.consumers) {
    while (writer.add_piece(consumer.saved)) {
      send_output();
    }
    send_output();
  }
  std::uint64_t sent = 0;
  const auto send_message = [&](const archive::Message& message) {
    writer.add(message);
    send_output();
    ++sent;
  };
  source.for_each_message(send_message, [&] {
    // A repeated header is ignored. It keeps the restore alive over blocks of deleted messages.
    client.request(subject, archive::s2_stream_header);
    progress(sent, plan.state.messages);
  });
  writer.finish();
  send_output();
  client.request(subject, {});
}

}  // namespace rubus::io
