#include "engine/stream/expiry_clock.h"

#include <algorithm>
#include <utility>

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
    is_unlogged_ = true;
  } else if (jump + clock_jump_min < Duration()) {
    lag_ = std::max(lag_ + jump, Duration());
  }
  if (now >= lag_until_) {
    lag_ = {};
  }
  if (logged_.applies_at(wall)) [[unlikely]] {
    keep_behind(logged_.lag, now + (logged_.until - wall));
    logged_ = {};
  }
  return wall - lag_;
}

void ExpiryClock::keep_behind(Duration lag, Instant until) {
  lag_ = std::max(lag_, lag);
  lag_until_ = std::max(lag_until_, until);
}

void ExpiryClock::inherit(const Stream& stream, const ExpiryLag& logged,
                          std::span<const WallTime> peers, WallTime wall, Instant now) {
  logged_ = logged;
  const WallTime own = read(stream, wall, now);
  WallTime earliest = own;
  for (const WallTime peer : peers) {
    if (logged.applies_at(peer)) {
      earliest = std::min(earliest, peer - logged.lag);
    } else if (!stream.is_ahead_of(peer)) {  // it can have stamped the last message
      earliest = std::min(earliest, peer);
    }
  }
  // A clock that is behind the stream logs a token lag, so that its successor looks at it.
  if ((earliest < own || (!peers.empty() && stream.is_ahead_of(wall))) &&
      !stream.messages().empty()) {
    keep_behind(std::max(wall - earliest, nanoseconds(1)), now + longest_lifetime(stream));
    is_unlogged_ = true;
  }
}

std::optional<ExpiryLag> ExpiryClock::take_unlogged(WallTime wall, Instant now) {
  constexpr Duration time_max = seconds(std::int64_t{20} * 365 * 86'400);
  if (!std::exchange(is_unlogged_, false) || lag_ == Duration()) {
    return std::nullopt;
  }
  return ExpiryLag{lag_, wall, wall + std::min(lag_until_ - now, time_max)};
}

}  // namespace rubus
