// Field lists of the options; see fields.h.
#pragma once

#include "engine/seam/fields.h"
#include "engine/seam/operator_fields.h"
#include "engine/seam/options.h"

namespace rubus {

template <>
inline constexpr unsigned enum_values<AclAccess> = 4;
template <>
inline constexpr unsigned enum_values<CertificateName> = 3;

template <class V, Of<ResponsePermission> S>
void fields(V& visit, S& value) {
  auto& [messages_max, time_to_live] = value;
  visit("messages_max", messages_max);
  visit("time_to_live", time_to_live);
}

template <class V, Of<Permissions> S>
void fields(V& visit, S& value) {
  auto& [publish_allow, publish_deny, subscribe_allow, subscribe_deny, responses] = value;
  visit("publish_allow", publish_allow);
  visit("publish_deny", publish_deny);
  visit("subscribe_allow", subscribe_allow);
  visit("subscribe_deny", subscribe_deny);
  visit("responses", responses);
}

template <class V, Of<User> S>
void fields(V& visit, S& value) {
  auto& [name, password, nkey, account, permissions, connection_types] = value;
  visit("name", name);
  visit("password", password);
  visit("nkey", nkey);
  visit("account", account);
  visit("permissions", permissions);
  visit("connection_types", connection_types);
}

template <class V, Of<CalloutOptions> S>
void fields(V& visit, S& value) {
  auto& [issuer, account, auth_users, allowed_accounts, xkey] = value;
  visit("issuer", issuer);
  visit("account", account);
  visit("auth_users", auth_users);
  visit("allowed_accounts", allowed_accounts);
  visit("xkey", xkey);
}

template <class V, Of<Authorization> S>
void fields(V& visit, S& value) {
  auto& [token, username, password, users, no_auth_user, timeout, admits_anonymous,
         ignores_unknown_credentials, operators, callout] = value;
  visit("token", token);
  visit("username", username);
  visit("password", password);
  visit("users", users);
  visit("no_auth_user", no_auth_user);
  visit("timeout", timeout);
  field_since(4, visit, "admits_anonymous", admits_anonymous);
  field_since(4, visit, "ignores_unknown_credentials", ignores_unknown_credentials);
  field_since(5, visit, "operators", operators);
  field_since(5, visit, "callout", callout);
}

template <class V, Of<TlsOptions> S>
void fields(V& visit, S& value) {
  auto& [policy, verify, map, handshake_first, handshake_first_fallback, timeout] = value;
  visit("policy", policy);
  visit("verify", verify);
  visit("map", map);
  visit("handshake_first", handshake_first);
  visit("handshake_first_fallback", handshake_first_fallback);
  visit("timeout", timeout);
}

template <class V, Of<AclRule> S>
void fields(V& visit, S& value) {
  auto& [user, filter, access] = value;
  visit("user", user);
  visit("filter", filter);
  visit("access", access);
}

template <class V, Of<PasswordEntry> S>
void fields(V& visit, S& value) {
  auto& [user, hash] = value;
  visit("user", user);
  visit("hash", hash);
}

template <class V, Of<MosquittoAccess> S>
void fields(V& visit, S& value) {
  auto& [is_enabled, has_password_file, has_acl_file, allows_anonymous, certificate_name, account,
         passwords, rules, patterns] = value;
  visit("is_enabled", is_enabled);
  visit("has_password_file", has_password_file);
  visit("has_acl_file", has_acl_file);
  visit("allows_anonymous", allows_anonymous);
  visit("certificate_name", certificate_name);
  visit("account", account);
  visit("passwords", passwords);
  visit("rules", rules);
  visit("patterns", patterns);
}

template <class V, Of<ListenerOptions> S>
void fields(V& visit, S& value) {
  auto& [enabled, host, port, tls, token, username, password, no_auth_user, authentication_timeout,
         mosquitto, is_mqtt_websocket] = value;
  visit("enabled", enabled);
  visit("host", host);
  visit("port", port);
  visit("tls", tls);
  visit("token", token);
  visit("username", username);
  visit("password", password);
  visit("no_auth_user", no_auth_user);
  visit("authentication_timeout", authentication_timeout);
  field_since(6, visit, "mosquitto", mosquitto);
  field_since(7, visit, "is_mqtt_websocket", is_mqtt_websocket);
}

template <class V, Of<WebSocketOptions> S>
void fields(V& visit, S& value) {
  auto& [listener, advertise, advertised_host, advertised_port, connect_urls, ping_interval,
         handshake_timeout, compression, same_origin, allowed_origins, jwt_cookie] = value;
  visit("listener", listener);
  visit("advertise", advertise);
  visit("advertised_host", advertised_host);
  visit("advertised_port", advertised_port);
  visit("connect_urls", connect_urls);
  visit("ping_interval", ping_interval);
  visit("handshake_timeout", handshake_timeout);
  visit("compression", compression);
  visit("same_origin", same_origin);
  visit("allowed_origins", allowed_origins);
  visit("jwt_cookie", jwt_cookie);
}

template <class V, Of<Limits> S>
void fields(V& visit, S& value) {
  auto& [max_payload, max_pending, max_control_line, max_connections, max_subscriptions,
         max_subscription_tokens, max_closed_clients, ping_interval, ping_max, write_deadline] =
      value;
  visit("max_payload", max_payload);
  visit("max_pending", max_pending);
  visit("max_control_line", max_control_line);
  visit("max_connections", max_connections);
  visit("max_subscriptions", max_subscriptions);
  visit("max_subscription_tokens", max_subscription_tokens);
  visit("max_closed_clients", max_closed_clients);
  visit("ping_interval", ping_interval);
  visit("ping_max", ping_max);
  visit("write_deadline", write_deadline);
}

template <class V, Of<TraceOptions> S>
void fields(V& visit, S& value) {
  auto& [debug, trace, headers_only, message_bytes_max] = value;
  visit("debug", debug);
  visit("trace", trace);
  visit("headers_only", headers_only);
  visit("message_bytes_max", message_bytes_max);
}

template <class V, Of<ServerIdentity> S>
void fields(V& visit, S& value) {
  auto& [server_id, server_name, version, git_commit, toolchain, xkey, host, port, node_hash,
         connect_urls] = value;
  visit("server_id", server_id);
  visit("server_name", server_name);
  visit("version", version);
  visit("git_commit", git_commit);
  visit("toolchain", toolchain);
  visit("xkey", xkey);
  visit("host", host);
  visit("port", port);
  visit("node_hash", node_hash);
  visit("connect_urls", connect_urls);
}

template <class V, Of<MonitorOptions> S>
void fields(V& visit, S& value) {
  auto& [http_host, http_port, https_port, http_base_path, config_load_time, config_digest,
         write_timeout, tls_cert_not_after, metrics_prefix, metrics_prefix_jetstream,
         metrics_server_id, tags, metadata, certificate_ends] = value;
  visit("http_host", http_host);
  visit("http_port", http_port);
  visit("https_port", https_port);
  visit("http_base_path", http_base_path);
  visit("config_load_time", config_load_time);
  visit("config_digest", config_digest);
  visit("write_timeout", write_timeout);
  visit("tls_cert_not_after", tls_cert_not_after);
  visit("metrics_prefix", metrics_prefix);
  visit("metrics_prefix_jetstream", metrics_prefix_jetstream);
  visit("metrics_server_id", metrics_server_id);
  visit("tags", tags);
  visit("metadata", metadata);
  field_since(7, visit, "certificate_ends", certificate_ends);
}

template <class V, Of<ShardPlace> S>
void fields(V& visit, S& value) {
  auto& [index, count] = value;
  visit("index", index);
  visit("count", count);
}

template <class V, Of<RemoteUrl> S>
void fields(V& visit, S& value) {
  auto& [host, port, username, password, tls, is_websocket, path] = value;
  visit("host", host);
  visit("port", port);
  visit("username", username);
  visit("password", password);
  visit("tls", tls);
  field_since(5, visit, "is_websocket", is_websocket);
  field_since(5, visit, "path", path);
}

template <class V, Of<SubjectFilter> S>
void fields(V& visit, S& value) {
  auto& [allow, deny] = value;
  visit("allow", allow);
  visit("deny", deny);
}

template <class V, Of<PeerTls> S>
void fields(V& visit, S& value) {
  auto& [enabled, verify, handshake_first, timeout] = value;
  visit("enabled", enabled);
  visit("verify", verify);
  visit("handshake_first", handshake_first);
  visit("timeout", timeout);
}

template <class V, Of<ClusterOptions> S>
void fields(V& visit, S& value) {
  auto& [enabled, name, is_name_dynamic, host, port, advertise_host, advertise_port, no_advertise,
         routes, username, password, authentication_timeout, tls, import_filter, export_filter,
         connect_retries, connect_backoff, ping_interval, ping_max, write_deadline,
         jetstream_peers] = value;
  field_since(2, visit, "jetstream_peers", jetstream_peers);
  visit("enabled", enabled);
  visit("name", name);
  visit("is_name_dynamic", is_name_dynamic);
  visit("host", host);
  visit("port", port);
  visit("advertise_host", advertise_host);
  visit("advertise_port", advertise_port);
  visit("no_advertise", no_advertise);
  visit("routes", routes);
  visit("username", username);
  visit("password", password);
  visit("authentication_timeout", authentication_timeout);
  visit("tls", tls);
  visit("import_filter", import_filter);
  visit("export_filter", export_filter);
  visit("connect_retries", connect_retries);
  visit("connect_backoff", connect_backoff);
  visit("ping_interval", ping_interval);
  visit("ping_max", ping_max);
  visit("write_deadline", write_deadline);
}

template <class V, Of<LeafUser> S>
void fields(V& visit, S& value) {
  auto& [username, password, nkey, account] = value;
  visit("username", username);
  visit("password", password);
  visit("nkey", nkey);
  visit("account", account);
}

template <class V, Of<LeafRemote> S>
void fields(V& visit, S& value) {
  auto& [urls, account, deny_imports, deny_exports, is_hub, no_randomize, ignores_discovered, tls,
         first_info_timeout, websocket_compression, websocket_no_masking, credentials_file,
         nkey_seed] = value;
  visit("urls", urls);
  visit("account", account);
  visit("deny_imports", deny_imports);
  visit("deny_exports", deny_exports);
  visit("is_hub", is_hub);
  visit("no_randomize", no_randomize);
  visit("ignores_discovered", ignores_discovered);
  visit("tls", tls);
  visit("first_info_timeout", first_info_timeout);
  field_since(5, visit, "websocket_compression", websocket_compression);
  field_since(5, visit, "websocket_no_masking", websocket_no_masking);
  field_since(5, visit, "credentials_file", credentials_file);
  field_since(5, visit, "nkey_seed", nkey_seed);
}

template <class V, Of<LeafOptions> S>
void fields(V& visit, S& value) {
  auto& [enabled, host, port, advertise_host, advertise_port, no_advertise, users, account,
         authentication_timeout, tls, min_version, isolate_leafnode_interest, remotes,
         reconnect_interval, ping_interval, ping_max, write_deadline] = value;
  visit("enabled", enabled);
  visit("host", host);
  visit("port", port);
  visit("advertise_host", advertise_host);
  visit("advertise_port", advertise_port);
  visit("no_advertise", no_advertise);
  visit("users", users);
  visit("account", account);
  visit("authentication_timeout", authentication_timeout);
  visit("tls", tls);
  visit("min_version", min_version);
  visit("isolate_leafnode_interest", isolate_leafnode_interest);
  visit("remotes", remotes);
  visit("reconnect_interval", reconnect_interval);
  visit("ping_interval", ping_interval);
  visit("ping_max", ping_max);
  visit("write_deadline", write_deadline);
}

template <class V, Of<StreamExport> S>
void fields(V& visit, S& value) {
  auto& [subject, is_private, accounts, account_token_position] = value;
  visit("subject", subject);
  visit("is_private", is_private);
  visit("accounts", accounts);
  visit("account_token_position", account_token_position);
}

template <class V, Of<ServiceExport> S>
void fields(V& visit, S& value) {
  auto& [subject, response_type, is_private, accounts, account_token_position, response_threshold,
         allows_trace, latency_subject, latency_sampling] = value;
  visit("subject", subject);
  visit("response_type", response_type);
  visit("is_private", is_private);
  visit("accounts", accounts);
  visit("account_token_position", account_token_position);
  visit("response_threshold", response_threshold);
  field_since(5, visit, "allows_trace", allows_trace);
  field_since(5, visit, "latency_subject", latency_subject);
  field_since(5, visit, "latency_sampling", latency_sampling);
}

template <class V, Of<StreamImport> S>
void fields(V& visit, S& value) {
  auto& [account, subject, to, allows_trace] = value;
  visit("account", account);
  visit("subject", subject);
  visit("to", to);
  field_since(5, visit, "allows_trace", allows_trace);
}

template <class V, Of<ServiceImport> S>
void fields(V& visit, S& value) {
  auto& [account, subject, to, share] = value;
  visit("account", account);
  visit("subject", subject);
  visit("to", to);
  visit("share", share);
}

template <class V, Of<MappingDestination> S>
void fields(V& visit, S& value) {
  auto& [subject, weight, cluster] = value;
  visit("subject", subject);
  visit("weight", weight);
  visit("cluster", cluster);
}

template <class V, Of<MappingOptions> S>
void fields(V& visit, S& value) {
  auto& [source, destinations] = value;
  visit("source", source);
  visit("destinations", destinations);
}

template <class V, Of<AccountLimits> S>
void fields(V& visit, S& value) {
  auto& [connections_max, subscriptions_max, payload_max, leafnodes_max] = value;
  visit("connections_max", connections_max);
  visit("subscriptions_max", subscriptions_max);
  visit("payload_max", payload_max);
  visit("leafnodes_max", leafnodes_max);
}

template <class V, Of<AccountJetstream> S>
void fields(V& visit, S& value) {
  auto& [max_memory, max_file, max_streams, max_consumers, max_ack_pending, memory_max_stream_bytes,
         disk_max_stream_bytes, max_bytes_required] = value;
  visit("max_memory", max_memory);
  visit("max_file", max_file);
  visit("max_streams", max_streams);
  visit("max_consumers", max_consumers);
  visit("max_ack_pending", max_ack_pending);
  visit("memory_max_stream_bytes", memory_max_stream_bytes);
  visit("disk_max_stream_bytes", disk_max_stream_bytes);
  visit("max_bytes_required", max_bytes_required);
}

template <class V, Of<AccountOptions> S>
void fields(V& visit, S& value) {
  auto& [name, stream_exports, service_exports, stream_imports, service_imports, mappings, limits,
         jetstream, jetstream_tiers, trace_destination, trace_sampling, callout] = value;
  visit("name", name);
  visit("stream_exports", stream_exports);
  visit("service_exports", service_exports);
  visit("stream_imports", stream_imports);
  visit("service_imports", service_imports);
  visit("mappings", mappings);
  visit("limits", limits);
  field_since(2, visit, "jetstream", jetstream);
  field_since(5, visit, "jetstream_tiers", jetstream_tiers);
  field_since(5, visit, "trace_destination", trace_destination);
  field_since(5, visit, "trace_sampling", trace_sampling);
  field_since(5, visit, "callout", callout);
}

template <class V, Of<JetstreamLimits> S>
void fields(V& visit, S& value) {
  auto& [max_ack_pending, max_request_batch, max_duplicate_window, default_max_consumers,
         max_batch_inflight_per_stream, max_batch_inflight_total, max_batch_size, max_batch_timeout,
         max_ha_assets] = value;
  visit("max_ack_pending", max_ack_pending);
  visit("max_request_batch", max_request_batch);
  visit("max_duplicate_window", max_duplicate_window);
  visit("default_max_consumers", default_max_consumers);
  visit("max_batch_inflight_per_stream", max_batch_inflight_per_stream);
  visit("max_batch_inflight_total", max_batch_inflight_total);
  visit("max_batch_size", max_batch_size);
  visit("max_batch_timeout", max_batch_timeout);
  field_since(4, visit, "max_ha_assets", max_ha_assets);
}

template <class V, Of<StreamPolicy> S>
void fields(V& visit, S& value) {
  auto& [account, stream, has_replicated_durability, consumer, dead_letter, order_by] = value;
  visit("account", account);
  visit("stream", stream);
  visit("has_replicated_durability", has_replicated_durability);
  visit("consumer", consumer);
  visit("dead_letter", dead_letter);
  visit("order_by", order_by);
}

template <class V, Of<JetstreamOptions> S>
void fields(V& visit, S& value) {
  auto& [enabled, strict, domain, max_memory_bytes, max_file_bytes, store_dir, sync_interval,
         sync_always, limits, append_only, max_feature_level, unique_tag, has_scoped_acks,
         writes_tar_backups, time_zones, has_index_cache, balances_leaders, policies,
         span_sequences] = value;
  visit("enabled", enabled);
  visit("strict", strict);
  visit("domain", domain);
  visit("max_memory_bytes", max_memory_bytes);
  visit("max_file_bytes", max_file_bytes);
  visit("store_dir", store_dir);
  visit("sync_interval", sync_interval);
  visit("sync_always", sync_always);
  visit("limits", limits);
  field_since(3, visit, "append_only", append_only);
  field_since(3, visit, "max_feature_level", max_feature_level);
  field_since(4, visit, "unique_tag", unique_tag);
  field_since(4, visit, "has_scoped_acks", has_scoped_acks);
  field_since(5, visit, "writes_tar_backups", writes_tar_backups);
  field_since(6, visit, "time_zones", time_zones);
  field_since(6, visit, "has_index_cache", has_index_cache);
  field_since(6, visit, "balances_leaders", balances_leaders);
  field_since(6, visit, "policies", policies);
  field_since(7, visit, "span_sequences", span_sequences);
}

template <class V, Of<MqttOptions> S>
void fields(V& visit, S& value) {
  auto& [max_keepalive, max_topic_alias, max_ack_pending, stream_replicas, max_queued_messages,
         max_queued_bytes, max_retained_messages, discards_new, abandoned_session_expiry,
         sys_interval, acknowledge_from_memory] = value;
  visit("max_keepalive", max_keepalive);
  visit("max_topic_alias", max_topic_alias);
  visit("max_ack_pending", max_ack_pending);
  visit("stream_replicas", stream_replicas);
  visit("max_queued_messages", max_queued_messages);
  visit("max_queued_bytes", max_queued_bytes);
  visit("max_retained_messages", max_retained_messages);
  visit("discards_new", discards_new);
  field_since(6, visit, "abandoned_session_expiry", abandoned_session_expiry);
  field_since(6, visit, "sys_interval", sys_interval);
  field_since(7, visit, "acknowledge_from_memory", acknowledge_from_memory);
}

template <class V, Of<Options> S>
void fields(V& visit, S& value) {
  auto& [identity, limits, authorization, accounts, system_account, cluster, leaf, jetstream, shard,
         tls, trace, monitor, lame_duck_duration, lame_duck_grace_period, headers,
         fast_producer_stall, match_cache, memory_budget, websocket, mqtt_listener,
         more_mqtt_listeners, mqtt, work_per_step] = value;
  visit("identity", identity);
  visit("limits", limits);
  visit("authorization", authorization);
  visit("accounts", accounts);
  visit("system_account", system_account);
  visit("cluster", cluster);
  visit("leaf", leaf);
  field_since(2, visit, "jetstream", jetstream);
  visit("shard", shard);
  visit("tls", tls);
  visit("trace", trace);
  visit("monitor", monitor);
  visit("lame_duck_duration", lame_duck_duration);
  visit("lame_duck_grace_period", lame_duck_grace_period);
  visit("headers", headers);
  visit("fast_producer_stall", fast_producer_stall);
  visit("match_cache", match_cache);
  field_since(3, visit, "memory_budget", memory_budget);
  field_since(5, visit, "websocket", websocket);
  field_since(5, visit, "mqtt_listener", mqtt_listener);
  field_since(6, visit, "more_mqtt_listeners", more_mqtt_listeners);
  field_since(5, visit, "mqtt", mqtt);
  field_since(7, visit, "work_per_step", work_per_step);
}

}  // namespace rubus
