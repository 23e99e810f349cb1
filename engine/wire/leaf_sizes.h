// How far a server's response may exceed the max_payload of a leaf connection. See ADR 110.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/wire/publish_command.h"

namespace rubus {

// `header_allowance` is 0 unless both ends have announced rubus_headers. With it, a response has
// space for the largest stored message in base64.
inline bool fits_leaf_connection(const PublishCommand& message, OriginKind origin,
                                 std::int64_t max_payload, std::uint32_t header_allowance) {
  const std::uint32_t excused = std::min(message.header_size, header_allowance);
  if (max_payload < 0 || message.total_size - excused <= max_payload) {
    return true;
  }
  return header_allowance > 0 && origin <= OriginKind::output &&
         message.total_size <= (max_payload + header_allowance) / 3 * 4 + header_allowance;
}

}  // namespace rubus
