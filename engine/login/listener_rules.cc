#include "engine/login/listener_rules.h"

#include <algorithm>
#include <array>

#include "engine/auth/login.h"
#include "engine/auth/mosquitto_users.h"

namespace rubus {

namespace {

// MQTT over WebSocket follows the mqtt block.
const ListenerOptions* listener_block(const Options& options, ConnectionType type,
                                      std::size_t mqtt_listener) {
  if (type == ConnectionType::websocket) {
    return &options.websocket.listener;
  }
  const bool is_mqtt = type == ConnectionType::mqtt || type == ConnectionType::mqtt_websocket;
  return is_mqtt ? &options.mqtt_listener_at(mqtt_listener) : nullptr;
}

bool maps_certificates(const Options& options, ConnectionType type, std::size_t mqtt_listener) {
  const ListenerOptions* const listener = listener_block(options, type, mqtt_listener);
  return listener != nullptr ? listener->tls.map
                             : type == ConnectionType::standard && options.tls.map;
}

// Such a user has no password, so its name alone must not open another listener.
bool is_certificate_user(const Options& options, const User& user) {
  constexpr std::array types = {ConnectionType::standard, ConnectionType::websocket,
                                ConnectionType::mqtt, ConnectionType::mqtt_websocket};
  const bool maps_on_more = std::ranges::any_of(
      options.more_mqtt_listeners, [](const ListenerOptions& each) { return each.tls.map; });
  return user.password.empty() && user.nkey.empty() &&
         std::ranges::any_of(types, [&](ConnectionType type) {
           return allows_type(user, type) && (maps_certificates(options, type, 0) ||
                                              (maps_on_more && type == ConnectionType::mqtt));
         });
}

void apply_listener_block(const ListenerOptions& listener, Authorization& authorization) {
  if (listener.authentication_timeout > Duration()) {
    authorization.timeout = listener.authentication_timeout;
  }
  const bool has_secret = !listener.token.empty() || !listener.username.empty();
  if (!has_secret && listener.no_auth_user.empty()) {
    return;
  }
  authorization.token = listener.token;
  authorization.username = listener.username;
  authorization.password = listener.password;
  authorization.no_auth_user = listener.no_auth_user;
  authorization.admits_anonymous = false;
  if (has_secret) {
    authorization.users.clear();
  }
}

void apply_leaf_block(const Options& options, ConnectionType type, Authorization& authorization) {
  const std::string& websocket_user = options.websocket.listener.no_auth_user;
  if (!options.leaf.users.empty()) {
    authorization = {};
  } else if (type == ConnectionType::leafnode_websocket && !websocket_user.empty()) {
    authorization.no_auth_user = websocket_user;
    authorization.admits_anonymous = false;
  }
  if (!options.leaf.account.empty()) {
    authorization.admits_anonymous = authorization.ignores_unknown_credentials = false;
  }
  authorization.timeout = options.leaf.authentication_timeout;
  for (const LeafUser& each : options.leaf.users) {
    authorization.users.push_back({each.username, each.password, each.nkey, each.account, {}, 0});
  }
}

}  // namespace

std::shared_ptr<const Options> listener_rules(const Options& options, ConnectionType type,
                                              std::size_t mqtt_listener) {
  auto rules = std::make_shared<Options>();
  rules->tls.map = maps_certificates(options, type, mqtt_listener);
  Authorization& authorization = rules->authorization = options.authorization;
  if (options.tls.map) {
    authorization.admits_anonymous = authorization.ignores_unknown_credentials = false;
  }
  const ListenerOptions* const listener = listener_block(options, type, mqtt_listener);
  if (listener != nullptr) {
    apply_listener_block(*listener, authorization);
  } else if (type != ConnectionType::standard) {
    apply_leaf_block(options, type, authorization);
    if (!options.leaf.users.empty()) {
      return rules;
    }
  }
  // decide_login() refuses users that lack the type `standard`.
  for (User& user : authorization.users) {
    const bool is_allowed =
        allows_type(user, type) && (rules->tls.map || user.name == authorization.no_auth_user ||
                                    !is_certificate_user(options, user));
    user.connection_types =
        is_allowed ? 0 : 1U << static_cast<unsigned>(ConnectionType::in_process);
  }
  if (listener != nullptr && listener->mosquitto.is_enabled) {
    add_mosquitto_users(listener->mosquitto, authorization);
    rules->mqtt_listener.mosquitto.certificate_name = listener->mosquitto.certificate_name;
  }
  return rules;
}

}  // namespace rubus
