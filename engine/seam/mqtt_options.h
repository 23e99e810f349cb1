// MqttOptions: the `mqtt {}` block, as far as the engine decides by it.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/time.h"

namespace rubus {

struct MqttOptions {
  bool enabled = false;
  std::string host;
  std::uint16_t port = 0;

  bool tls = false;
  bool tls_verify = false;
  bool tls_map = false;  // verify_and_map
  Duration tls_timeout = seconds(2);

  // If set, these replace the server's own for MQTT clients.
  std::string username;
  std::string password;
  std::string token;
  std::string no_auth_user;
  Duration authentication_timeout;  // 0: the server's

  Duration ack_wait = seconds(30);
  std::uint32_t max_ack_pending = 1024;  // unacknowledged deliveries per client
  Duration max_keepalive;                // 0: no maximum
  std::uint32_t max_topic_alias = 64;    // per connection and direction

  std::uint32_t stream_replicas = 0;  // 0: one per server, at most three
  Duration api_timeout = seconds(5);
  Duration max_session_expiry;  // 0: no maximum
};

}  // namespace rubus
