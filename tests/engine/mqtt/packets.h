// MQTT 5 packets for tests, built without the server's encoder.
#pragma once

#include <string>
#include <string_view>

#include "engine/seam/options.h"

namespace rubus::test::mqtt5 {

inline std::string two_bytes(std::size_t value) {
  return {static_cast<char>(value / 256), static_cast<char>(value % 256)};
}

inline std::string text(std::string_view bytes) { return two_bytes(bytes.size()).append(bytes); }

inline std::string counted(std::string_view bytes) {
  std::string length;
  std::size_t left = bytes.size();
  for (; left > 127; left /= 128) {
    length.push_back(static_cast<char>(left % 128 + 128));
  }
  return length.append(1, static_cast<char>(left)).append(bytes);
}

inline std::string packet(int first_byte, std::string_view body) {
  return static_cast<char>(first_byte) + counted(body);
}

inline std::string user_property(std::string_view name, std::string_view value) {
  return char{0x26} + text(name) + text(value);
}
inline std::string receive_maximum(std::size_t count) { return char{0x21} + two_bytes(count); }
inline std::string expiry(std::size_t interval) {
  return '\x02' + two_bytes(0) + two_bytes(interval);
}

// A clean start without keep-alive. The user name and the password equal the client id.
inline std::string connect(std::string_view id, std::string_view properties = {}) {
  return packet(0x10, text("MQTT") + "\x05\xC2" + two_bytes(0) + counted(properties) + text(id) +
                          text(id) + text(id));
}

inline std::string subscribe(std::string_view filter, char options = 0,
                             std::string_view properties = {}) {
  return packet(0x82, two_bytes(1) + counted(properties) + text(filter) + options);
}
inline std::string suback(int code) {
  return packet(0x90, two_bytes(1) + '\0' + static_cast<char>(code));
}

// QoS 1 if it has a packet id.
inline std::string publish(std::string_view topic, std::string_view payload, std::size_t id = 0,
                           std::string_view properties = {}) {
  return packet(id == 0 ? 0x30 : 0x32,
                text(topic) + (id == 0 ? "" : two_bytes(id)) + counted(properties).append(payload));
}
inline std::string puback(std::size_t id) { return packet(0x40, two_bytes(id)); }

inline Options with_mqtt(Options options) {
  options.mqtt_listener.enabled = true;
  options.jetstream.enabled = true;
  options.jetstream.max_memory_bytes = options.jetstream.max_file_bytes = 64 << 20;
  return options;
}

}  // namespace rubus::test::mqtt5
