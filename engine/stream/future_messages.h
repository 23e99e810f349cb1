// FutureMessages: expires messages that were stored before the wall clock was set back.
//
// Their timestamps may lie years ahead, or they may be right and the clock wrong. In both cases a
// message is at least as old as the monotonic time since the leader noticed it, so expiry by that
// measure is never early. This is the leader's local knowledge: replicas get explicit expiry
// entries, and the wait starts again after a restart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/stream/stream.h"

namespace rubus {

class FutureMessages {
 public:
  // Starts the wait for messages whose timestamps have become doubtful since the last call.
  // `wall` is `lag` behind a clock that has been right for `right_for`.
  void observe(const Stream& stream, WallTime wall, Instant now, Duration lag, Duration right_for);
  // Messages that have expired by either clock, ascending. The caller must remove those up to
  // `last`; the others stay due.
  std::vector<std::uint64_t> take_expired(Stream& stream, WallTime wall, Instant now,
                                          std::size_t count_max, Duration age_lead,
                                          std::uint64_t last);
  // When the next wait ends; Instant::never() if there is none.
  Instant next_due(const Stream& stream) const;

 private:
  // Every message below `end` existed at `at`.
  struct Sighting {
    std::uint64_t end = 0;
    Instant at;
  };

  SlimDeque<Sighting> sightings_;                         // oldest first
  SortedSet<std::pair<Instant, std::uint64_t>> ttl_due_;  // deadline and sequence
  std::uint64_t observed_end_ = 0;
};

}  // namespace rubus
