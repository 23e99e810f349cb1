#include "engine/auth/network_range.h"

#include <algorithm>
#include <charconv>
#include <vector>

namespace rubus {

namespace {

using AddressBytes = std::vector<std::uint8_t>;

bool read_address_number(std::string_view digits, int base, std::uint32_t most,
                         std::uint32_t& value) {
  const char* const end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(end - digits.size(), end, value, base);
  const bool looks_octal = base == 10 && digits.size() > 1 && digits.front() == '0';
  return error == std::errc() && stop == end && value <= most && digits.size() <= 4 && !looks_octal;
}

bool append_ipv4(std::string_view text, AddressBytes& bytes) {
  for (int left = 3; left >= 0; --left) {
    const std::size_t end = left == 0 ? text.size() : text.find('.');
    std::uint32_t value = 0;
    if (end == std::string_view::npos ||
        !read_address_number(text.substr(0, end), 10, 255, value)) {
      return false;
    }
    bytes.push_back(static_cast<std::uint8_t>(value));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

bool append_ipv6_groups(std::string_view text, bool is_last, AddressBytes& bytes) {
  for (bool has_more = !text.empty(); has_more;) {
    const std::size_t colon = text.find(':');
    has_more = colon != std::string_view::npos;
    std::uint32_t value = 0;
    if (!read_address_number(text.substr(0, colon), 16, 0xFFFF, value)) {
      return is_last && append_ipv4(text, bytes);
    }
    bytes.push_back(static_cast<std::uint8_t>(value >> 8U));
    bytes.push_back(static_cast<std::uint8_t>(value));
    text.remove_prefix(has_more ? colon + 1 : 0);
  }
  return true;
}

bool append_ipv6(std::string_view text, AddressBytes& bytes) {
  const std::size_t gap = text.find("::");
  if (gap == std::string_view::npos) {
    return append_ipv6_groups(text, true, bytes) && bytes.size() == 16;
  }
  AddressBytes tail;
  if (!append_ipv6_groups(text.substr(0, gap), false, bytes) ||
      !append_ipv6_groups(text.substr(gap + 2), true, tail) || bytes.size() + tail.size() >= 16) {
    return false;
  }
  bytes.resize(16 - tail.size());
  bytes.insert(bytes.end(), tail.begin(), tail.end());
  return true;
}

bool unmap_ipv4(Address& address) {
  constexpr std::array<std::uint8_t, 12> prefix = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
  if (!address.is_v6 || !std::equal(prefix.begin(), prefix.end(), address.bytes.begin())) {
    return false;
  }
  std::copy_n(address.bytes.begin() + prefix.size(), 4, address.bytes.begin());
  address.is_v6 = false;
  return true;
}

}  // namespace

std::optional<NetworkRange> NetworkRange::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string_view host = text.substr(0, slash);
  const bool is_v6 = host.find(':') != std::string_view::npos;
  NetworkRange range;
  AddressBytes bytes;
  if (slash == std::string_view::npos ||
      !read_address_number(text.substr(slash + 1), 10, is_v6 ? 128 : 32, range.prefix_bits) ||
      !(is_v6 ? append_ipv6(host, bytes) : append_ipv4(host, bytes))) {
    return std::nullopt;
  }
  range.network.is_v6 = is_v6;
  std::ranges::copy(bytes, range.network.bytes.begin());
  if (range.prefix_bits >= 96 && unmap_ipv4(range.network)) {
    range.prefix_bits -= 96;
  }
  return range;
}

bool NetworkRange::contains(Address address) const {
  unmap_ipv4(address);
  for (std::uint32_t bit = 0; bit < prefix_bits; ++bit) {
    const auto difference = static_cast<unsigned>(address.bytes[bit / 8] ^ network.bytes[bit / 8]);
    if ((difference & (0x80U >> (bit % 8))) != 0) {
      return false;
    }
  }
  return address.is_v6 == network.is_v6;
}

}  // namespace rubus
