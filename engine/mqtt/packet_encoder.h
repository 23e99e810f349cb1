// Encodes the packets that the server sends, in the client's version. A reason string is left out
// if it would exceed the client's Maximum Packet Size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/mqtt/protocol.h"

namespace rubus::mqtt {

// `size`: the bytes of the integer, or 0 for a variable byte integer.
void append_number_property(std::string& out, PropertyId id, std::uint32_t value, std::size_t size);
void append_text_property(std::string& out, PropertyId id, std::string_view text);
void append_user_property(std::string& out, std::string_view name, std::string_view value);

struct Connack {
  bool is_session_present = false;
  std::string_view assigned_client_id;
  std::optional<std::uint16_t> keep_alive;
  std::uint16_t topic_alias_maximum = 0;
  std::uint32_t maximum_packet_size = packet_bytes_max;
};

std::string encode_connack(const ClientLimits& client, const Connack& connack);
// Both are empty if the client's version has no packet for the error.
std::string encode_connect_refusal(const ClientLimits& client, const Error& error);
std::string encode_disconnect(const ClientLimits& client, const Error& error);
// PUBACK, PUBREC, PUBREL or PUBCOMP.
std::string encode_acknowledgement(const ClientLimits& client, PacketType type,
                                   std::uint16_t packet_id, Reason reason = Reason::success,
                                   std::string_view text = {});
// SUBACK or UNSUBACK.
std::string encode_filter_results(const ClientLimits& client, PacketType type,
                                  std::uint16_t packet_id, std::span<const Reason> results);
inline constexpr std::string_view ping_response{"\xD0\x00", 2};

// A PUBLISH without its payload.
struct PublishHead {
  std::string_view topic;
  std::string_view properties;
  std::size_t payload_size = 0;
  std::uint16_t packet_id = 0;
  std::uint8_t qos = 0;
  bool retain = false;
  bool is_duplicate = false;
  bool is_v5 = false;

  std::size_t packet_size() const;
  // Writes packet_size() - payload_size bytes and returns their end.
  char* write(char* place) const;
};

}  // namespace rubus::mqtt
