// Addresses of nodes: the first of node k is 10.0.0.(k+1); each change raises the third number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/seam/address.h"

namespace rubus::sim {

inline constexpr std::uint16_t client_port = 4222;
inline constexpr std::uint16_t cluster_port = 6222;
inline constexpr std::uint16_t leaf_port = 7422;

Address node_address(std::uint32_t node, std::uint32_t version, std::uint16_t port);
// Whose address this is, whichever version; nullopt: nobody's.
struct AddressOwner {
  std::uint32_t node = 0;
  std::uint32_t version = 0;
};
std::optional<AddressOwner> owner_of(const Address& address, std::size_t nodes);
std::string host_text(const Address& address);
// "10.0.0.1"; nullopt: not an address.
std::optional<Address> parse_host(std::string_view text);

}  // namespace rubus::sim
