// The headers that a server adds to a stored message, which can take it beyond max_payload. See
// ADR 110.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rubus {

// How many header bytes a message that a server moves may have on top of a size limit.
inline constexpr std::uint32_t added_header_bytes_max = std::uint32_t{128} << 10U;

// The block without what dead letters, redrives, sources, republishing and direct gets add, and
// without optional blanks. Empty if no header and no status is left.
std::string without_added_headers(std::string_view block);

}  // namespace rubus
