// ExpiryClock: the time by which a leader expires messages.
//
// A board without a real-time clock boots in the past, stamps messages, and then jumps forward.
// No message has aged by the jump, so this clock stays behind until the longest lifetime has
// passed. FutureMessages expires later messages on time. The log passes the lag on to later leaders
// (ADRs 21 and 167).
#pragma once

#include <optional>
#include <span>

#include "engine/base/time.h"
#include "engine/stream/stream.h"

namespace rubus {

// It applies between two readings of its leader's clock.
struct ExpiryLag {
  Duration lag;
  WallTime from;
  WallTime until;

  bool applies_at(WallTime wall) const {
    constexpr Duration skew_max = seconds(10);
    return wall < until && from <= wall + skew_max;
  }
};

class ExpiryClock {
 public:
  WallTime read(const Stream& stream, WallTime wall, Instant now);
  // When a lag ends, at least for max_age; Instant::never() if there is none.
  Instant catches_up_at(const Stream& stream, Instant now) const;
  // How long no timestamp has been doubtful; 0 without a lag. Older messages have at least that
  // age.
  Duration right_for(Instant now) const;
  // For a new leader. `peers` are the present on the clocks that differ from its own.
  void inherit(const Stream& stream, const ExpiryLag& logged, std::span<const WallTime> peers,
               WallTime wall, Instant now);
  // Returns a new lag once. Call after read().
  std::optional<ExpiryLag> take_unlogged(WallTime wall, Instant now);

 private:
  struct Lag {
    Duration length;
    Instant since;
    Instant until;

    bool is_active() const { return length > Duration(); }
  };

  std::optional<Duration> offset_;  // of the wall clock from monotonic time, at the last call
  Lag own_;
  Lag inherited_;
  ExpiryLag logged_;
  bool is_unlogged_ = false;
};

}  // namespace rubus
