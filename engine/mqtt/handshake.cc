#include "engine/mqtt/handshake.h"
#include "engine/mqtt/workspace.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/text/base64_text.h"

namespace rubus::mqtt {

Handshake::Handshake(const Nonce& entropy, ClientNumber number)
    : assigned_id_("auto-" + encode_digits(entropy, "0123456789abcdef", 4) + "-" +
                   number_text(number.value)) {}

ConnectionType Handshake::connection_type(const ConnectionOpened& opened) {
  const bool is_websocket = opened.transport != nullptr && opened.transport->is_websocket;
  return is_websocket ? ConnectionType::mqtt_websocket : ConnectionType::mqtt;
}

// A device on a weak radio link needs several retransmissions. Only a bounded number of
// connections get that much time, so that silent sockets cannot use up max_connections.
Duration Handshake::time_limit(const Authorization& rules, const ListenerOptions& listener,
                               const StepContext& step) const {
  constexpr Duration slow_device_time = seconds(30);
  constexpr std::uint64_t slow_devices_max = 256;
  const bool is_strict = overload.has_value() || listener.authentication_timeout > Duration() ||
                         step.mqtt_workspace->statistics.awaiting_connect > slow_devices_max;
  return is_strict ? rules.timeout : std::max(rules.timeout, slow_device_time);
}

MaybeError Handshake::read(const Packet& packet, StepContext& step) {
  bytes_ = Slice::copy_of(step.pool, packet.body);
  if (const MaybeError error = decode({packet.first_byte, bytes_.view()}, connect_)) {
    return error;
  }
  if (const MaybeError error = settle_client_id()) {
    return error;
  }
  const MqttOptions& options = step.options->mqtt;
  // Node-RED discards a message that has several. See ADR 176.
  connect_.limits.takes_several_identifiers = !connect_.client_id.starts_with("nodered");
  connack_.topic_alias_maximum =
      static_cast<std::uint16_t>(std::clamp<std::int64_t>(options.max_topic_alias, 0, 0xFFFF));
  connect_.limits.topic_alias_maximum =
      std::min(connect_.limits.topic_alias_maximum, connack_.topic_alias_maximum);
  return overload.has_value() ? overload : settle_keep_alive(options.max_keepalive);
}

MaybeError Handshake::settle_client_id() {
  if (connect_.client_id.size() > client_id_bytes_max) {
    return Error{Reason::client_identifier_not_valid,
                 "the client identifier is longer than 1,024 bytes"};
  }
  if (!connect_.client_id.empty()) {
    return std::nullopt;
  }
  const Version version = connect_.limits.version;
  if (version == Version::v3_1 || (version == Version::v3_1_1 && !connect_.clean_start)) {
    return Error{Reason::client_identifier_not_valid,
                 "an empty client identifier needs MQTT 5, or 3.1.1 with a clean session"};
  }
  connect_.client_id = connack_.assigned_client_id = assigned_id_;
  return std::nullopt;
}

MaybeError Handshake::settle_keep_alive(Duration maximum) {
  const auto limit = static_cast<std::uint16_t>(
      std::clamp<std::int64_t>(maximum.nanoseconds / seconds(1).nanoseconds, 1, 0xFFFF));
  if (maximum <= Duration() || (connect_.keep_alive != 0 && connect_.keep_alive <= limit)) {
    return std::nullopt;
  }
  // MQTT 3 cannot tell the client another interval. Mosquitto refuses with the same code.
  if (!connect_.limits.is_v5()) {
    return Error{Reason::client_identifier_not_valid,
                 "the keep-alive is 0 or exceeds max_keepalive"};
  }
  connack_.keep_alive = connect_.keep_alive = limit;
  return std::nullopt;
}

MaybeError Handshake::announce(std::uint32_t packet_size_limit) {
  connack_.maximum_packet_size = packet_size_limit;
  if (encode_connack(connect_.limits, connack_).size() > connect_.limits.maximum_packet_size) {
    return Error{Reason::packet_too_large, "CONNACK exceeds the client's Maximum Packet Size"};
  }
  return std::nullopt;
}

Credentials Handshake::credentials(const Authorization& authorization) const {
  Credentials given;
  given.username = connect_.username;
  given.password = connect_.password;
  if (!authorization.token.empty()) {
    given.token = connect_.password;
  }
  return given;
}

SessionRequest Handshake::session_request() const {
  SessionRequest request;
  request.client_id = connect_.client_id;
  request.clean_start = connect_.clean_start;
  request.is_version_5 = connect_.limits.is_v5();
  request.expiry = request.is_version_5 || connect_.clean_start ? connect_.session_expiry
                                                                : session_never_expires;
  request.receive_maximum = connect_.limits.receive_maximum;
  request.follows_pause = follows_pause;
  if (connect_.will.has_value()) {
    request.will_delay = connect_.will->properties.number(PropertyId::will_delay).value_or(0);
  }
  return request;
}

}  // namespace rubus::mqtt
