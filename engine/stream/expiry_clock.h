// ExpiryClock: the time by which a leader expires messages.
//
// A board without a real-time clock boots in the past, stamps messages, and then jumps forward.
// No message has aged by the jump, so this clock stays behind until the longest lifetime has
// passed. FutureMessages expires later messages on time. This is the leader's local knowledge, and
// ends with its process (ADR 21).
#pragma once

#include <optional>

#include "engine/base/time.h"
#include "engine/stream/stream.h"

namespace rubus {

class ExpiryClock {
 public:
  WallTime read(const Stream& stream, WallTime wall, Instant now);
  // When it catches up with the wall clock; Instant::never() if it is not behind.
  Instant catches_up_at() const { return lag_ > Duration() ? lag_until_ : Instant::never(); }

 private:
  std::optional<Duration> offset_;  // of the wall clock from monotonic time, at the last call
  Duration lag_;
  Instant lag_until_;
};

}  // namespace rubus
