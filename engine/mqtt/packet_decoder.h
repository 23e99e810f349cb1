// Decodes and validates the packets that a client sends. The results are views into the packet.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/mqtt/field_reader.h"
#include "engine/mqtt/packet_framer.h"

namespace rubus::mqtt {

// A PUBLISH or a will.
struct Publish {
  std::string_view topic;  // not yet validated: topic_to_subject() does that in the same pass
  std::string_view payload;
  Properties properties;
  std::uint16_t packet_id = 0;
  std::uint8_t qos = 0;
  bool retain = false;
};

struct Connect {
  ClientLimits limits;     // usable after an error too, to answer in the client's version
  bool is_bridge = false;  // Mosquitto's try_private
  bool clean_start = false;
  std::uint16_t keep_alive = 0;
  std::uint32_t session_expiry = 0;
  std::string_view client_id;
  std::string_view username;
  std::string_view password;
  std::optional<Publish> will;
};

// PUBACK, PUBREC, PUBREL or PUBCOMP.
struct Acknowledgement {
  std::uint16_t packet_id = 0;
  Reason reason = Reason::success;
};

enum class RetainHandling : std::uint8_t { always, if_new, never };

struct FilterOptions {
  std::uint32_t identifier = 0;  // 0: none
  std::uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;
  RetainHandling retain_handling = RetainHandling::always;
};

struct RequestedFilter {
  std::string_view text;
  FilterOptions options;
};

// SUBSCRIBE or UNSUBSCRIBE.
struct FilterRequest {
  static constexpr std::size_t filters_max = 10'000;

  std::uint16_t packet_id = 0;
  std::vector<RequestedFilter> filters;
};

struct Disconnect {
  Reason reason = Reason::success;
  std::optional<std::uint32_t> session_expiry;
};

MaybeError decode(const Packet& packet, Connect& connect);
MaybeError decode(const Packet& packet, Version version, Publish& publish);
MaybeError decode(const Packet& packet, Version version, Acknowledgement& acknowledgement);
MaybeError decode(const Packet& packet, Version version, FilterRequest& request);
MaybeError decode(const Packet& packet, Version version, Disconnect& disconnect);
MaybeError decode_ping(const Packet& packet, Version version);

}  // namespace rubus::mqtt
