#include "engine/client/server_info.h"

#include "engine/text/json_members.h"

namespace rubus {

std::string build_info(const Options& options, const InfoFacts& facts) {
  const WebSocketOptions& websocket = options.websocket;
  const TlsOptions& tls = facts.is_websocket ? websocket.listener.tls : options.tls;
  std::string line = "INFO ";
  JsonMembers member(line);
  member.text("server_id", options.identity.server_id);
  member.text("server_name", options.identity.server_name);
  member.text("version", options.identity.version);
  member.number("proto", 1);
  member.text("go", options.identity.toolchain);
  member.text("host", facts.is_websocket ? websocket.advertised_host : options.identity.host);
  member.number("port", facts.is_websocket ? websocket.advertised_port : options.identity.port);
  member.truth("headers", options.headers);
  member.truth_if_set("auth_required", facts.auth_required);
  member.truth_if_set("tls_required", tls.policy == TlsPolicy::required);
  member.truth_if_set("tls_verify", tls.verify);
  member.truth_if_set("tls_available", tls.policy == TlsPolicy::optional);
  member.number("max_payload", facts.max_payload.value_or(options.limits.max_payload));
  member.truth_if_set("jetstream", options.jetstream.enabled);
  member.number("client_id", static_cast<std::int64_t>(facts.client_id));
  member.text_if_set("client_ip", facts.client_ip);
  member.text_if_set("nonce", facts.nonce);
  member.text_if_set("cluster", facts.cluster);
  if (options.jetstream.enabled) {
    member.text_if_set("domain", options.jetstream.domain);
  }
  member.texts_if_any("connect_urls", facts.connect_urls);
  member.truth_if_set("ldm", facts.lame_duck);
  member.truth_if_set("connect_info", facts.connect_info);
  member.text_if_set("remote_account", facts.remote_account);
  member.truth_if_set("acc_is_sys", facts.account_is_system);
  member.number("api_lvl", jetstream_api_level);
  member.text_if_set("xkey", options.identity.xkey);
  member.end();
  line.append(" \r\n");
  return line;
}

}  // namespace rubus
