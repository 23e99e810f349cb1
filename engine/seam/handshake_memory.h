// The part of the memory budget that the engine leaves to the shell, for connections to the
// WebSocket and MQTT ports that have not finished their handshakes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/seam/options.h"

namespace rubus {

inline std::uint64_t handshake_memory(const Options& options, std::uint64_t budget) {
  const auto shakes_hands = [](const ListenerOptions& listener) {
    return listener.enabled &&
           (listener.tls.policy != TlsPolicy::off || listener.is_mqtt_websocket);
  };
  const bool has_handshakes = options.websocket.listener.enabled ||
                              shakes_hands(options.mqtt_listener) ||
                              std::ranges::any_of(options.more_mqtt_listeners, shakes_hands);
  return has_handshakes ? std::min(budget / 16, std::uint64_t{128} << 20U) : 0;
}

}  // namespace rubus
