#include "engine/auth/callout_claims.h"

#include "engine/auth/nkey.h"
#include "engine/text/address_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

void write_callout_client(JsonWriter& json, const CalloutClient& client) {
  const Credentials& given = client.credentials;
  const ConnectionType type = client.type;
  const bool is_leaf =
      type == ConnectionType::leafnode || type == ConnectionType::leafnode_websocket;
  const bool is_mqtt = type == ConnectionType::mqtt || type == ConnectionType::mqtt_websocket;
  std::string_view user = given.nkey.empty() ? given.username : given.nkey;
  if (user.empty()) {
    user = client.sentinel.subject;
  }
  json.begin_object("client_info");
  json.text("host", host_text(client.remote));
  json.number("id", client.description.number);
  json.text_if_set("user", user.empty() && !given.token.empty() ? "[REDACTED]" : user);
  json.text_if_set("name", client.description.name);
  json.texts_if_any("tags", client.sentinel.tags);
  json.text_if_set("name_tag", client.sentinel.name);
  json.text("kind", is_leaf ? "Leafnode" : "Client");
  if (!is_leaf) {
    json.text("type", is_mqtt ? "mqtt" : type == ConnectionType::websocket ? "websocket" : "nats");
  }
  json.text_if_set("mqtt_id", client.description.mqtt_client);
  json.text_if_set("nonce", given.signature.empty() ? std::string_view() : client.nonce);
  json.end_object();
  json.begin_object("connect_opts");
  std::string error;
  const bool has_jwt_password =
      is_mqtt && given.jwt.empty() && decode_jwt(given.password, error).has_value();
  json.text_if_set("jwt", has_jwt_password ? given.password : given.jwt);
  json.text_if_set("nkey", given.nkey);
  json.text_if_set("sig", given.signature);
  json.text_if_set("auth_token", is_mqtt && given.token.empty() ? given.password : given.token);
  json.text_if_set("user", given.username);
  json.text_if_set("pass", given.password);
  json.text_if_set("name", client.description.name);
  json.text_if_set("lang", client.description.lang);
  json.text_if_set("version", client.description.version);
  json.number("protocol", client.description.protocol);
  json.end_object();
  if (client.tls != nullptr) {
    json.begin_object("client_tls");
    json.text("version", client.tls->version);
    json.text("cipher", client.tls->cipher);
    if (!client.tls->verified_chain.empty()) {
      json.begin_array("verified_chains");
      json.texts({}, client.tls->verified_chain);
      json.end_array();
    }
    json.end_object();
  }
}

}  // namespace

std::string begin_callout_request(const StepContext& step, const CalloutOptions& service,
                                  const CalloutClient& client) {
  const Options& options = *step.options;
  const ServerIdentity& server = options.identity;
  const std::int64_t second = seconds(1).nanoseconds;
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("aud", "nats-authorization-request");
  json.number("exp", (step.wall + options.authorization.timeout).nanoseconds / second);
  json.number("iat", step.wall.nanoseconds / second);
  json.text("iss", server.server_id);
  json.text("sub", service.issuer);
  json.begin_object("nats");
  json.begin_object("server_id");
  json.text("name", server.server_name);
  json.text("host", server.host);
  json.text("id", server.server_id);
  json.text("version", server.version);
  json.text_if_set("cluster", step.cluster_name);
  json.texts_if_any("tags", options.monitor.tags);
  json.text_if_set("xkey", service.xkey.empty() ? std::string_view() : server.xkey);
  json.end_object();
  write_callout_client(json, client);
  json.text("type", "authorization_request");
  json.number("version", std::uint64_t{2});
  return text;
}

std::string finish_callout_request(std::string begun, std::string_view user_key) {
  begun.append(R"(,"user_nkey":")").append(user_key);
  begun.append(R"("},"jti":")").append(user_key).append(R"("})");
  return begun;
}

std::optional<CalloutResponse> decode_callout_response(std::string_view token, std::string& error) {
  std::optional<Jwt> envelope = decode_jwt(token, error);
  if (!envelope.has_value()) {
    return std::nullopt;
  }
  CalloutResponse response{*std::move(envelope), {}, {}};
  const ClaimObject nats(response.envelope.nats, error);
  response.refusal = nats.text("error");
  const std::string user = nats.text("jwt");
  nats.require(response.envelope.type == "authorization_response", "not an authorization response");
  nats.require(decode_nkey(NkeyKind::account, response.envelope.claims.issuer).has_value(),
               "the issuer is not an account key");
  nats.require(user.empty() != response.refusal.empty(), "it must have either a JWT or an error");
  if (error.empty() && !user.empty()) {
    response.user = decode_jwt(user, error);
  }
  return error.empty() ? std::optional(std::move(response)) : std::nullopt;
}

}  // namespace rubus
