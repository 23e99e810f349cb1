// What the reader and the writer of WebSocket frames share (RFC 6455, section 5).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace rubus::io::websocket {

enum class Opcode : std::uint8_t {
  continuation = 0,
  text = 1,
  binary = 2,
  close = 8,
  ping = 9,
  pong = 10,
};

enum class CloseCode : std::uint16_t {
  normal = 1000,
  going_away = 1001,
  protocol_error = 1002,
  invalid_data = 1007,
  policy_violation = 1008,
  too_big = 1009,
  other = 1011,
};

// In the first byte of a frame.
inline constexpr unsigned final_bit = 0x80;
inline constexpr unsigned compressed_bit = 0x40;
inline constexpr unsigned reserved_bits = 0x30;
inline constexpr unsigned control_bit = 0x08;
// In the second.
inline constexpr unsigned masked_bit = 0x80;
inline constexpr unsigned short_length_max = 125;
inline constexpr unsigned length_in_2_bytes = 126;
inline constexpr unsigned length_in_8_bytes = 127;

// What the HTTP upgrade agreed on.
struct FrameSettings {
  bool requires_mask = false;  // on received frames
  bool sends_mask = false;
  bool compression = false;
  bool refuses_text = false;  // MQTT allows only binary frames
  bool is_browser = false;
};

using MaskKey = std::array<char, 4>;

// Masks or unmasks payload bytes that begin `offset` bytes into their frame. Works in place too.
inline void copy_masked(std::string_view from, char* to, MaskKey key, std::uint64_t offset) {
  std::array<char, 16> wide{};
  for (std::size_t i = 0; i < wide.size(); ++i) {
    wide[i] = key[(offset + i) % key.size()];
  }
  std::size_t at = 0;
  for (; at + wide.size() <= from.size(); at += wide.size()) {
    std::array<char, wide.size()> lane{};
    std::memcpy(lane.data(), from.data() + at, lane.size());
    for (std::size_t i = 0; i < lane.size(); ++i) {
      lane[i] = static_cast<char>(lane[i] ^ wide[i]);
    }
    std::memcpy(to + at, lane.data(), lane.size());
  }
  for (; at < from.size(); ++at) {
    to[at] = static_cast<char>(from[at] ^ wide[at % wide.size()]);
  }
}

inline std::string close_payload(CloseCode code, std::string_view reason) {
  const auto number = static_cast<unsigned>(code);
  std::string payload{static_cast<char>(number >> 8U), static_cast<char>(number)};
  return payload.append(reason.substr(0, short_length_max - payload.size()));
}

}  // namespace rubus::io::websocket
