// Handshake: a CONNECT packet and the server's decisions about it, kept until CONNACK.
#pragma once

#include <cstdint>
#include <string>

#include "engine/auth/login.h"
#include "engine/mqtt/packet_decoder.h"
#include "engine/mqtt/packet_encoder.h"
#include "engine/mqtt_state/session_link.h"
#include "engine/step_context.h"

namespace rubus::mqtt {

class Handshake {
 public:
  // Five strings of the largest size, and properties.
  static constexpr std::size_t connect_bytes_max = 6 * 65'536UL;
  static constexpr std::size_t client_id_bytes_max = 1024;
  // Until then the end of input goes unread, so a probe that half-closes gets its CONNACK.
  static constexpr Duration prompt_within = milliseconds(500);

  Handshake(const Nonce& entropy, ClientNumber number);

  static ConnectionType connection_type(const ConnectionOpened& opened);

  // How long the client has to send CONNECT.
  Duration time_limit(const Authorization& rules, const ListenerOptions& listener,
                      const StepContext& step) const;
  MaybeError read(const Packet& packet, StepContext& step);
  // With the client identifier, keep-alive and alias maximum that the server has settled on.
  const Connect& connect() const { return connect_; }
  const Connack& connack() const { return connack_; }
  // Completes the CONNACK. Fails if the client could not receive it.
  MaybeError announce(std::uint32_t packet_size_limit);
  Credentials credentials(const Authorization& authorization) const;
  // Without the will's message.
  SessionRequest session_request() const;
  bool may_be_abandoned() const { return follows_pause || is_slow; }

  MaybeError overload;         // found at accept, and reported once the client's version is known
  bool follows_pause = false;  // at accept, without a TLS or WebSocket handshake
  bool is_slow = false;        // CONNECT has waited for longer than prompt_within

 private:
  MaybeError settle_client_id();
  MaybeError settle_keep_alive(Duration maximum);

  std::string assigned_id_;
  Slice bytes_;
  Connect connect_;
  Connack connack_;
};

}  // namespace rubus::mqtt
