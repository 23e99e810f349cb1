// StoreTimes: when the messages of a state stream were stored, on this server's monotonic clock.
//
// A timestamp comes from the wall clock of a leader, which may be wrong or jump. Every replica
// therefore notes how far the timestamps of new messages lie from its own monotonic time. The notes
// outlive a term, but not the process (ADR 111).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/base/time.h"

namespace rubus {
class PeerClocks;
class StreamHost;
}  // namespace rubus

namespace rubus::mqtt_state {

class StoreTimes {
 public:
  // Call in every step in which the replica may have stored a message.
  void observe(const StreamHost& host, Instant now, const PeerClocks& clocks);
  // None if this process has not seen the message arrive.
  std::optional<Instant> stored_at(std::uint64_t sequence, WallTime stamp, Instant now) const;
  // The present on the clock that stamped the message; none as above.
  std::optional<WallTime> clock_of(std::uint64_t sequence, Instant now) const;

 private:
  // Messages from `first` on were stamped by a clock that reads monotonic time plus `offset`.
  struct Run {
    std::uint64_t first = 0;
    Duration offset;
  };

  std::optional<std::uint32_t> host_number_;
  Instant current_at_ = Instant::never();  // earlier messages may come from a replay of the log
  std::uint64_t end_ = 0;
  std::vector<Run> runs_;
};

}  // namespace rubus::mqtt_state
