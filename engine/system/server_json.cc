#include "engine/system/server_json.h"

#include <algorithm>
#include <array>

#include "engine/base/digest.h"
#include "engine/base/random.h"
#include "engine/monitor/document.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

std::string event_id(const StepContext& context, std::uint64_t event) {
  Digest digest;
  digest.add(context.options->identity.server_id);
  digest.add(static_cast<std::uint64_t>(context.started.nanoseconds));
  digest.add(std::uint64_t{context.options->shard.index});
  std::string id;
  std::uint64_t word = digest.value();
  for (int at = 0; at < 11; ++at) {
    id.push_back(token_letters[word % token_letters.size()]);
    word /= token_letters.size();
  }
  digest.add(event);
  word = digest.value();
  for (int at = 0; at < 11; ++at) {
    id.push_back(token_letters[word % token_letters.size()]);
    word /= token_letters.size();
  }
  return id;
}

}  // namespace

void write_server(JsonWriter& json, std::string_view key, const StepContext& context,
                  std::uint64_t sequence) {
  const ServerIdentity& identity = context.options->identity;
  const MonitorOptions& monitor = context.options->monitor;
  const JetstreamOptions& jetstream = context.options->jetstream;
  json.begin_object(key);
  json.text("name", identity.server_name);
  json.text("host", identity.host);
  json.text("id", identity.server_id);
  json.text_if_set("cluster", context.cluster_name);
  json.text_if_set("domain", jetstream.domain);
  json.text("ver", identity.version);
  write_tags_and_flags(json, monitor, jetstream);
  json.truth("jetstream", jetstream.enabled);
  json.number("flags", std::uint64_t{jetstream.enabled ? 1U : 0U});  // of capabilities
  json.number("seq", sequence);
  json.text("time", go_time_text(context.wall));
  json.end_object();
}

void write_event_head(JsonWriter& json, const StepContext& context, std::string_view type,
                      std::uint64_t event) {
  json.text("type", std::string("io.nats.server.advisory.v1.").append(type));
  json.text("id", event_id(context, event));
  json.text("timestamp", go_time_text(context.wall));
}

}  // namespace rubus
