#include "engine/monitor/varz.h"

#include <algorithm>
#include <array>

#include "engine/base/text_number.h"
#include "engine/login/connect_line.h"
#include "engine/monitor/jetstream_stats.h"
#include "engine/monitor/jwt_fields.h"
#include "engine/monitor/snapshot.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

std::string seconds_text(Duration duration) {
  const std::string sign = duration.nanoseconds < 0 ? "-" : "";
  const std::int64_t size = duration.nanoseconds < 0 ? -duration.nanoseconds : duration.nanoseconds;
  return sign + go_fraction_text(static_cast<std::uint64_t>(size), 1'000'000'000);
}

void write_identity(JsonWriter& json, const Options& options) {
  const ServerIdentity& identity = options.identity;
  json.text("server_id", identity.server_id);
  json.text("server_name", identity.server_name);
  json.text("version", identity.version);
  json.number("proto", std::int64_t{1});
  json.text_if_set("git_commit", identity.git_commit);
  json.text("go", identity.toolchain);
  json.text("host", identity.host);
  json.number("port", std::uint64_t{identity.port});
  json.truth_if_set("auth_required", options.authorization.is_required());
  json.truth_if_set("tls_required", options.tls.policy == TlsPolicy::required);
  json.truth_if_set("tls_verify", options.tls.policy != TlsPolicy::off && options.tls.verify);
}

std::vector<std::string> host_and_ports(const std::vector<RemoteUrl>& urls) {
  std::vector<std::string> texts;
  for (const RemoteUrl& url : urls) {
    texts.push_back(url.host + ":" + number_text(url.port));
  }
  return texts;
}

void write_seconds_if_set(JsonWriter& json, std::string_view key, Duration duration) {
  if (duration.nanoseconds != 0) {
    json.literal(key, seconds_text(duration));
  }
}

void write_peer_tls(JsonWriter& json, const PeerTls& tls) {
  write_seconds_if_set(json, "tls_timeout", tls.timeout);
  json.truth_if_set("tls_required", tls.enabled);
  json.truth_if_set("tls_verify", tls.enabled && tls.verify);
}

void write_cluster(JsonWriter& json, const ClusterOptions& cluster) {
  if (cluster.enabled) {
    json.text_if_set("name", cluster.name);
    json.text_if_set("addr", cluster.host);
    json.number_if_set("cluster_port", std::uint64_t{cluster.port});
    write_seconds_if_set(json, "auth_timeout", cluster.authentication_timeout);
    json.texts_if_any("urls", host_and_ports(cluster.routes));
    write_peer_tls(json, cluster.tls);
    json.number("pool_size", std::uint64_t{1});
  }
}

void write_remote(JsonWriter& json, const LeafRemote& remote) {
  json.begin_object({});
  json.text("local_account", remote.account.empty() ? global_account_name : remote.account);
  if (remote.tls.enabled) {
    write_seconds_if_set(json, "tls_timeout", remote.tls.timeout);
  }
  json.texts_if_any("urls", host_and_ports(remote.urls));
  if (!remote.deny_exports.empty() || !remote.deny_imports.empty()) {
    json.begin_object("deny");
    json.texts_if_any("exports", remote.deny_exports);
    json.texts_if_any("imports", remote.deny_imports);
    json.end_object();
  }
  json.end_object();
}

void write_leaf(JsonWriter& json, const LeafOptions& leaf) {
  if (leaf.enabled) {
    json.text_if_set("host", leaf.host);
    json.number_if_set("port", std::uint64_t{leaf.port});
    write_seconds_if_set(json, "auth_timeout", leaf.authentication_timeout);
    write_peer_tls(json, leaf.tls);
  }
  if (!leaf.remotes.empty()) {
    json.begin_array("remotes");
    for (const LeafRemote& remote : leaf.remotes) {
      write_remote(json, remote);
    }
    json.end_array();
  }
}

void write_websocket(JsonWriter& json, const WebSocketOptions& websocket) {
  if (const ListenerOptions& listener = websocket.listener; listener.enabled) {
    json.text_if_set("host", listener.host);
    json.number_if_set("port", std::uint64_t{listener.port});
    json.text_if_set("advertise", websocket.advertise);
    json.text_if_set("no_auth_user", listener.no_auth_user);
    json.text_if_set("jwt_cookie", websocket.jwt_cookie);
    json.number_if_set("handshake_timeout", websocket.handshake_timeout.nanoseconds);
    write_seconds_if_set(json, "auth_timeout", listener.authentication_timeout);
    json.truth_if_set("no_tls", listener.tls.policy == TlsPolicy::off);
    json.truth_if_set("tls_map", listener.tls.map);
    json.truth_if_set("same_origin", websocket.same_origin);
    json.texts_if_any("allowed_origins", websocket.allowed_origins);
    json.truth_if_set("compression", websocket.compression);
  }
}

void write_mqtt(JsonWriter& json, const ListenerOptions& listener, const MqttOptions& settings) {
  if (listener.enabled) {
    json.text_if_set("host", listener.host);
    json.number_if_set("port", std::uint64_t{listener.port});
    json.text_if_set("no_auth_user", listener.no_auth_user);
    write_seconds_if_set(json, "auth_timeout", listener.authentication_timeout);
    json.truth_if_set("tls_map", listener.tls.map);
    if (listener.tls.policy != TlsPolicy::off) {
      write_seconds_if_set(json, "tls_timeout", listener.tls.timeout);
    }
    json.number_if_set("max_keepalive", settings.max_keepalive.nanoseconds);
    json.number("max_ack_pending", settings.max_ack_pending);
    json.number("max_topic_alias", settings.max_topic_alias);
    json.number("max_queued_messages", settings.max_queued_messages);
    json.number("max_queued_bytes", settings.max_queued_bytes);
    json.text("discard", settings.discards_new ? "new" : "old");
    json.number("max_retained_messages", settings.max_retained_messages);
  }
}

void write_listeners(JsonWriter& json, const Options& options) {
  const auto block = [&](std::string_view name, const auto& write, const auto&... settings) {
    json.begin_object(name);
    write(json, settings...);
    for (const auto& [owner, end] : options.monitor.certificate_ends) {
      if (owner == name) {
        json.text("tls_cert_not_after", go_time_text(end));
      }
    }
    json.end_object();
  };
  block("cluster", write_cluster, options.cluster);
  json.empty_object("gateway");
  block("leaf", write_leaf, options.leaf);
  block("mqtt", write_mqtt, options.mqtt_listener, options.mqtt);
  block("websocket", write_websocket, options.websocket);
}

void write_limits(JsonWriter& json, const MonitorFacts& facts) {
  const Options& options = *facts.context.options;
  const Limits& limits = options.limits;
  const MonitorOptions& monitor = options.monitor;
  json.number("max_connections", limits.max_connections == 0 ? -1 : limits.max_connections);
  if (limits.max_subscriptions != 0) {
    json.number("max_subscriptions", limits.max_subscriptions);
  }
  json.number("ping_interval", limits.ping_interval.nanoseconds);
  json.number("ping_max", std::uint64_t{limits.ping_max});
  json.text("http_host", monitor.http_host);
  json.number("http_port", std::uint64_t{monitor.http_port});
  json.text("http_base_path", monitor.http_base_path);
  json.number("https_port", std::uint64_t{monitor.https_port});
  json.literal("auth_timeout", seconds_text(options.authorization.timeout));
  json.number("max_control_line", limits.max_control_line);
  json.number("max_connect_line", max_connect_line(options));
  json.number("max_payload", limits.max_payload);
  json.number("max_pending", limits.max_pending);
  write_listeners(json, options);
  write_jetstream(json, facts.jetstream, options.jetstream, MetaForm::document);
  json.literal("tls_timeout", seconds_text(options.tls.timeout));
  json.number("write_deadline", limits.write_deadline.nanoseconds);
  if (!options.monitor.write_timeout.empty()) {
    json.text("write_timeout", options.monitor.write_timeout);
  }
}

void write_process(JsonWriter& json, const StepContext& context, const ProcessFacts& process) {
  json.text("start", go_time_text(context.started));
  json.text("now", go_time_text(context.wall));
  json.text("uptime", age_text(context.wall - context.started));
  json.number("mem", process.resident_bytes);
  json.number("cores", std::uint64_t{process.cores});
  json.number("gomaxprocs", std::uint64_t{process.threads});
  json.literal("cpu", go_fraction_text(process.cpu_percent_hundredths, 100));
}

void write_counters(JsonWriter& json, const Counters& counters, const MonitorFacts& facts) {
  const PeerRecords& peers = facts.peers;
  const Traffic& clients = counters.traffic;
  Traffic all = clients;
  all.add(counters.route_traffic);
  all.add(counters.leaf_traffic);
  json.number("connections", counters.connections);
  json.number("total_connections", counters.connections_total);
  json.number("routes", std::uint64_t{peers.routes.size()});
  json.number("remotes", peers.remotes);
  json.number("leafnodes", std::uint64_t{peers.leafs.size()});
  json.number("in_msgs", all.in_messages);
  json.number("in_bytes", all.in_bytes);
  json.number("in_client_msgs", clients.in_messages);
  json.number("in_client_bytes", clients.in_bytes);
  json.number("out_msgs", all.out_messages);
  json.number("out_bytes", all.out_bytes);
  json.number("out_client_msgs", clients.out_messages);
  json.number("out_client_bytes", clients.out_bytes);
  json.number("slow_consumers",
              counters.slow_consumers + counters.slow_routes + counters.slow_leafs);
  json.number("stale_connections",
              counters.stale_connections + counters.stale_routes + counters.stale_leafs);
  json.number("stalled_clients", counters.stalled_clients);
  json.number("subscriptions", all_subscriptions(facts));
  if (const std::uint64_t limit = facts.context.options->memory_budget; limit != 0) {
    json.begin_object("memory_budget");
    json.number("limit", limit);
    json.number("used",
                counters.memory_buffers + counters.memory_clients + counters.memory_streams);
    json.number("buffers", counters.memory_buffers);
    json.number("clients", counters.memory_clients);
    json.number("streams", counters.memory_streams);
    json.number("disconnects", counters.memory_disconnects);
    json.number("refusals", counters.memory_refusals);
    json.number("publisher_pauses", counters.publisher_pauses);
    json.number("dropped_messages", counters.dropped_messages);
    json.end_object();
  }
}

void write_requests(JsonWriter& json, RequestCounts requests) {
  std::sort(requests.begin(), requests.end());
  json.begin_object("http_req_stats");
  for (const auto& [path, count] : requests) {
    json.number(path, count);
  }
  json.end_object();
}

void write_configuration(JsonWriter& json, const MonitorFacts& facts) {
  const StepContext& context = facts.context;
  const MonitorOptions& monitor = context.options->monitor;
  const bool has_load_time = monitor.config_load_time.nanoseconds != 0;
  json.text("config_load_time",
            go_time_text(has_load_time ? monitor.config_load_time : context.started));
  json.text("config_digest", monitor.config_digest);
  if (facts.config_refused.nanoseconds != 0) {  // ours alone; the log says why
    json.text("config_refused_time", go_time_text(facts.config_refused));
  }
  write_tags_and_flags(json, monitor, context.options->jetstream);
  write_trusted_operators(json, context.options->authorization.operators);
  json.text_if_set("system_account", context.options->system_account);
}

}  // namespace

MonitorReply answer_varz(const MonitorFacts& facts) {
  const StepContext& context = facts.context;
  const Counters counters = all_counters(facts);
  std::string body;
  JsonWriter json(body, facts.style);
  json.begin_object({});
  write_identity(json, *context.options);
  json.texts_if_any("connect_urls", facts.peers.connect_urls);
  json.texts_if_any("ws_connect_urls", facts.context.websocket_urls);
  write_limits(json, facts);
  write_process(json, context, facts.process);
  write_counters(json, counters, facts);
  write_requests(json, facts.requests);
  write_configuration(json, facts);
  write_by_kind(json, "slow_consumer_stats", counters.slow_consumers, counters.slow_routes,
                counters.slow_leafs);
  write_by_kind(json, "stale_connection_stats", counters.stale_connections, counters.stale_routes,
                counters.stale_leafs);
  json.begin_object("disk_io_wait_stats");
  static constexpr std::array<std::string_view, 4> waits = {"waiters", "waits", "wait_time",
                                                            "max_wait_time"};
  for (const std::string_view key : waits) {
    json.number(key, std::uint64_t{0});
  }
  json.end_object();
  const WallTime not_after = context.options->monitor.tls_cert_not_after;
  if (not_after.nanoseconds != 0) {
    json.text("tls_cert_not_after", go_time_text(not_after));
  }
  json.end_object();
  return document_reply(std::move(body));
}

}  // namespace rubus
