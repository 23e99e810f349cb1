#include "engine/stream/expiry_clock.h"

#include <algorithm>

namespace rubus {

namespace {

constexpr Duration clock_jump_min = seconds(1);

Duration longest_lifetime(const Stream& stream) {
  Duration longest = stream.config().max_age;
  for (const auto& [sequence, ttl] : stream.times_to_live(0, stream.messages().end())) {
    longest = std::max(longest, ttl);
  }
  return longest;
}

}  // namespace

WallTime ExpiryClock::read(const Stream& stream, WallTime wall, Instant now) {
  const Duration offset{wall.nanoseconds - now.nanoseconds};
  const Duration jump{offset.nanoseconds - offset_.value_or(offset).nanoseconds};
  offset_ = offset;
  if (jump > clock_jump_min && !stream.messages().empty()) {
    lag_ = lag_ + jump;
    lag_until_ = now + longest_lifetime(stream);
  } else if (jump + clock_jump_min < Duration()) {
    lag_ = std::max(lag_ + jump, Duration());
  }
  if (now >= lag_until_) {
    lag_ = {};
  }
  return wall - lag_;
}

}  // namespace rubus
