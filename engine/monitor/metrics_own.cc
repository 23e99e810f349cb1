// Families of our own, for what the stock exporter cannot know: shards, interest, links, build,
// configuration.
#include <array>

#include "engine/base/text_number.h"
#include "engine/monitor/metrics.h"
#include "engine/monitor/snapshot.h"
#include "engine/mqtt/workspace.h"
#include "engine/observer/observer.h"

namespace rubus {

namespace {

void add_shard(MetricsText& metrics, std::string_view server_id, std::uint32_t shard,
               const Counters& counters) {
  const std::string number = number_text(shard);
  const std::array<MetricLabel, 2> labels = {{{"server_id", server_id}, {"shard", number}}};
  metrics.add("rubus_shard_steps_total", MetricKind::counter,
              "Steps of the engine; each takes a batch of inputs.", labels, counters.steps);
  metrics.add("rubus_shard_inputs_total", MetricKind::counter,
              "Inputs of the engine: socket reads, writes done, timers of the shell.", labels,
              counters.inputs);
  metrics.add("rubus_shard_connections", MetricKind::gauge, "Open client connections.", labels,
              counters.connections);
  metrics.add("rubus_shard_client_messages_total", MetricKind::counter,
              "Messages that clients of the shard published.", labels,
              counters.traffic.in_messages);
}

void add_route(MetricsText& metrics, std::string_view server_id, const RouteRecord& route) {
  const std::string rid = number_text(route.connection.number.value);
  const std::array<MetricLabel, 3> labels = {
      {{"remote_name", route.remote_name}, {"rid", rid}, {"server_id", server_id}}};
  metrics.add("rubus_route_pending_bytes", MetricKind::gauge,
              "Bytes that wait to be sent to another server of the cluster.", labels,
              route.connection.pending_bytes);
  metrics.add("rubus_route_subscriptions", MetricKind::gauge,
              "What another server of the cluster is interested in.", labels,
              route.connection.subscriptions);
  metrics.add("rubus_route_round_trip_seconds", MetricKind::gauge, "Round trip of the last ping.",
              labels,
              go_fraction_text(static_cast<std::uint64_t>(route.connection.round_trip.nanoseconds),
                               1'000'000'000));
}

void add_mqtt_connections(MetricsText& metrics, std::string_view server_id,
                          const mqtt::Statistics& counts) {
  const std::array<MetricLabel, 1> labels = {{{"server_id", server_id}}};
  metrics.add("rubus_mqtt_connections", MetricKind::gauge, "Connected MQTT clients.", labels,
              counts.connections);
  metrics.add("rubus_mqtt_degraded", MetricKind::gauge,
              "Accounts whose MQTT clients this server serves without their replicated state.",
              labels, counts.degraded_accounts);
  metrics.add("rubus_mqtt_unstored_retained_messages", MetricKind::gauge,
              "Retained MQTT messages that wait in memory until they can be stored.", labels,
              counts.unstored_retained);
  metrics.add("rubus_mqtt_resync_disconnects_total", MetricKind::counter,
              "MQTT subscribers that were disconnected because they may have missed a message.",
              labels, counts.resync_disconnects);
  metrics.add("rubus_mqtt_refused_connections_total", MetricKind::counter,
              "MQTT CONNECT packets that were refused.", labels, counts.refused_connections);
  metrics.add("rubus_mqtt_invalid_packets_total", MetricKind::counter,
              "MQTT connections closed for a malformed packet or a protocol error.", labels,
              counts.invalid_packets);
  metrics.add("rubus_mqtt_refused_publishes_total", MetricKind::counter,
              "MQTT messages that were not permitted or could not be stored.", labels,
              counts.refused_publishes);
  for (std::size_t qos = 0; qos < counts.sent.size(); ++qos) {
    const std::string level = number_text(qos);
    const std::array<MetricLabel, 2> by_qos = {{{"qos", level}, {"server_id", server_id}}};
    metrics.add("rubus_mqtt_received_messages_total", MetricKind::counter,
                "PUBLISH packets from MQTT clients.", by_qos, counts.received[qos]);
    metrics.add("rubus_mqtt_sent_messages_total", MetricKind::counter,
                "PUBLISH packets to MQTT clients.", by_qos, counts.sent[qos]);
  }
  const auto add_skipped = [&](std::string_view reason, std::uint64_t count) {
    const std::array<MetricLabel, 2> by_reason = {{{"reason", reason}, {"server_id", server_id}}};
    metrics.add("rubus_mqtt_skipped_messages_total", MetricKind::counter,
                "Messages that a connected MQTT client could not receive.", by_reason, count);
  };
  add_skipped("expired", counts.skipped_expired);
  add_skipped("invalid_topic", counts.skipped_invalid_topic);
  add_skipped("too_large", counts.skipped_too_large);
}

// Which configuration is in force, since when, and whether a newer one was refused.
void add_configuration(MetricsText& metrics, std::string_view server_id,
                       const MonitorFacts& facts) {
  const StepContext& context = facts.context;
  const MonitorOptions& monitor = context.options->monitor;
  const std::array<MetricLabel, 2> digest = {
      {{"digest", monitor.config_digest}, {"server_id", server_id}}};
  metrics.add("rubus_config_info", MetricKind::gauge,
              "Always 1; the label is the active configuration's digest, as in rubus -t.", digest,
              std::uint64_t{1});
  const std::array<MetricLabel, 1> labels = {{{"server_id", server_id}}};
  const bool has_load_time = monitor.config_load_time.nanoseconds != 0;
  const WallTime loaded = has_load_time ? monitor.config_load_time : context.started;
  metrics.add("rubus_config_load_timestamp_seconds", MetricKind::gauge,
              "When the active configuration was loaded.", labels,
              static_cast<std::uint64_t>(loaded.nanoseconds / seconds(1).nanoseconds));
  metrics.add("rubus_config_refused", MetricKind::gauge,
              "1 if the last reload failed and an older configuration is active.", labels,
              std::uint64_t{facts.config_refused.nanoseconds != 0});
}

void add_memory(MetricsText& metrics, std::string_view server_id, std::uint64_t limit,
                const Counters& all) {
  const std::array<MetricLabel, 1> labels = {{{"server_id", server_id}}};
  metrics.add("rubus_memory_budget_bytes", MetricKind::gauge, "The memory budget.", labels, limit);
  const auto add_use = [&](std::string_view use, std::uint64_t bytes) {
    const std::array<MetricLabel, 2> by_use = {{{"server_id", server_id}, {"use", use}}};
    metrics.add("rubus_memory_used_bytes", MetricKind::gauge, "Memory charged to the budget.",
                by_use, bytes);
  };
  add_use("buffers", all.memory_buffers);
  add_use("clients", all.memory_clients);
  add_use("streams", all.memory_streams);
  metrics.add("rubus_memory_disconnects_total", MetricKind::counter,
              "Slow consumers closed to stay within the memory budget.", labels,
              all.memory_disconnects);
  metrics.add("rubus_memory_refusals_total", MetricKind::counter,
              "Connections, subscriptions, messages and requests refused for lack of memory.",
              labels, all.memory_refusals);
  metrics.add("rubus_publisher_pauses_total", MetricKind::counter,
              "Times a publisher was paused because a stream was behind.", labels,
              all.publisher_pauses);
  metrics.add("rubus_dropped_messages_total", MetricKind::counter,
              "Messages that JetStream discarded without a reply to their sender.", labels,
              all.dropped_messages);
}

void add_memory_users(MetricsText& metrics, std::string_view server_id, const MemoryWatch& memory) {
  const std::array<MetricLabel, 1> labels = {{{"server_id", server_id}}};
  metrics.add("rubus_memory_short", MetricKind::gauge,
              "1 while the largest users of memory cannot grow.", labels,
              std::uint64_t{memory.is_short()});
  for (const MemoryUser& user : memory.largest_users()) {
    const std::array<MetricLabel, 4> by_user = {{{"account", user.account},
                                                 {"kind", user.kind},
                                                 {"server_id", server_id},
                                                 {"stream_name", user.stream}}};
    metrics.add("rubus_memory_user_bytes", MetricKind::gauge,
                "Memory held by each of the five largest users.", by_user, user.bytes);
  }
}

}  // namespace

void add_own_metrics(MetricsText& metrics, const MonitorFacts& facts, std::string_view server_id) {
  const StepContext& context = facts.context;
  const ServerIdentity& identity = context.options->identity;
  const std::array<MetricLabel, 3> build = {
      {{"commit", identity.git_commit}, {"server_id", server_id}, {"version", identity.version}}};
  metrics.add("rubus_build_info", MetricKind::gauge, "Always 1; the labels identify the build.",
              build, std::uint64_t{1});
  add_configuration(metrics, server_id, facts);
  if (context.options->mqtt_listener.enabled) {
    add_mqtt_connections(metrics, server_id, context.mqtt_workspace->statistics);
  }
  add_shard(metrics, server_id, context.options->shard.index, context.counters);
  for (const std::shared_ptr<const ShardSnapshot>& other : facts.others) {
    add_shard(metrics, server_id, other->shard, other->counters);
  }
  for (const auto& [name, account] : facts.accounts.all()) {
    if (account->interest() == nullptr || !is_configured(facts.accounts, name)) {
      continue;
    }
    const std::array<MetricLabel, 2> labels = {{{"account", name}, {"server_id", server_id}}};
    metrics.add("rubus_account_interest_entries", MetricKind::gauge,
                "Subject and queue interest exchanged with peers.", labels,
                std::uint64_t{account->interest()->size()});
  }
  for (const RouteRecord& route : facts.peers.routes) {
    add_route(metrics, server_id, route);
  }
  const std::array<MetricLabel, 1> labels = {{{"server_id", server_id}}};
  const Counters all = all_counters(facts);
  add_memory(metrics, server_id, context.options->memory_budget, all);
  add_memory_users(metrics, server_id, context.observer->memory());
  metrics.add("rubus_closed_connections_total", MetricKind::counter,
              "Client connections that ended since the start.", labels,
              all.connections_total - all.connections);
}

}  // namespace rubus
