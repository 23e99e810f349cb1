// NetworkRange: an IPv4 or IPv6 block in CIDR notation, as in the `src` of a user JWT.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/seam/address.h"

namespace rubus {

struct NetworkRange {
  static std::optional<NetworkRange> parse(std::string_view text);
  // An IPv4-mapped IPv6 address counts as the IPv4 address.
  bool contains(Address address) const;

  Address network;
  std::uint32_t prefix_bits = 0;
};

}  // namespace rubus
