// The HTTP upgrade to WebSocket (RFC 6455, section 4), for the listener and for leaf node remotes.
// A head is the start line and the header fields, including the empty line after them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "io/config/directives/server_config.h"
#include "io/websocket/frame.h"

namespace rubus::io::websocket {

inline constexpr std::size_t head_bytes_max = std::size_t{32} << 10U;

struct UpgradePolicy {
  WebSocketOptions options;
  WebSocketHttp http;
  bool has_mqtt = false;
  bool has_leaf_nodes = false;
  std::uint16_t dashboard_port = 0;  // for the console's link; 0: none
  bool is_mqtt_only = false;         // whatever the path and the subprotocol
};

struct Upgrade {
  std::string error;     // empty: the connection carries frames from here on
  std::string response;  // what the listener sends, also after an error
  // An ordinary HTTP response, after which the connection ends. `page` follows it, and is static.
  bool is_final = false;
  std::string_view page;
  ConnectionKind kind = ConnectionKind::client;
  FrameSettings frames;
  TransportFacts facts;  // the cookies and the forwarded address
};

Upgrade answer_upgrade(std::string_view head, const UpgradePolicy& policy);
// For an MQTT listener with `websocket: true`.
Upgrade answer_mqtt_upgrade(std::string_view head);

// A random value for Sec-WebSocket-Key.
std::string make_upgrade_key();
std::string upgrade_request(const DialPeer& peer, std::string_view key);
Upgrade read_upgrade_response(std::string_view head, const WebSocketDial& dial,
                              std::string_view key);

}  // namespace rubus::io::websocket
