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
  // Lags of separate boots do not add up, or a board that is off each night would keep ever more.
  constexpr Duration boot_time = seconds(600);
  const Duration offset{wall.nanoseconds - now.nanoseconds};
  const Duration jump{offset.nanoseconds - offset_.value_or(offset).nanoseconds};
  offset_ = offset;
  if (jump > clock_jump_min && !stream.messages().empty()) {
    const Duration earlier = now < inherited_.since + boot_time ? inherited_.length : Duration();
    own_ = {std::max(own_.length, earlier) + jump, now, now + longest_lifetime(stream)};
    inherited_.until = std::max(inherited_.until - jump, now);
    is_unlogged_ = true;
  }
  for (Lag* const lag : {&own_, &inherited_}) {
    if (now >= lag->until) {
      lag->length = {};
    } else if (jump + clock_jump_min < Duration()) {
      lag->length = std::max(lag->length + jump, Duration());
    }
  }
  if (logged_.applies_at(wall)) [[unlikely]] {
    inherited_ = {logged_.lag, now - (wall - logged_.from), now + (logged_.until - wall)};
    logged_ = {};
    if (is_unlogged_ && now < inherited_.since + boot_time) {
      own_.length = std::max(own_.length, inherited_.length);
    }
  }
  return wall - std::max(own_.length, inherited_.length);
}

Duration ExpiryClock::right_for(Instant now) const {
  if (!own_.is_active()) {
    return inherited_.is_active() ? now - inherited_.since : Duration();
  }
  return now - (inherited_.is_active() ? std::max(own_.since, inherited_.since) : own_.since);
}

Instant ExpiryClock::catches_up_at(const Stream& stream, Instant now) const {
  Instant first = Instant::never();
  for (const Lag* const lag : {&own_, &inherited_}) {
    if (lag->is_active()) {
      const Instant aged = lag->since + stream.config().max_age;
      first = std::min({first, lag->until, aged > now ? aged : first});
    }
  }
  return first;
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
    own_ = {std::max(wall - earliest, nanoseconds(1)), now, now + longest_lifetime(stream)};
    is_unlogged_ = true;
  }
}

std::optional<ExpiryLag> ExpiryClock::take_unlogged(WallTime wall, Instant now) {
  constexpr Duration time_max = seconds(std::int64_t{20} * 365 * 86'400);
  if (!std::exchange(is_unlogged_, false) || !own_.is_active()) {
    return std::nullopt;
  }
  return ExpiryLag{own_.length, wall, wall + std::min(own_.until - now, time_max)};
}

}  // namespace rubus
