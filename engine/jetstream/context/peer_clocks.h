// PeerClocks: what the wall clocks of the other servers read, from their reports. See ADR 167.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/raft/raft_types.h"

namespace rubus {

struct ClockReading {
  Instant now;
  WallTime wall;
};

class PeerClocks {
 public:
  // The report with the shortest delay relates the two monotonic clocks, so a late one does not
  // look like a slow wall clock.
  void on_report(MemberId member, ClockReading reading, Instant now) {
    erase_if(peers_, [now](const auto& each) { return !each.second.is_recent(now); });
    Peer& peer = peers_[member];
    const Duration drift{(now - peer.heard_at).nanoseconds / 1000};
    const Instant arrival =
        peer.sent_at + std::max(reading.now - peer.reading.now, Duration()) + drift;
    peer = {reading, peer.is_connected ? std::min(now, arrival) : now, now, true};
  }
  void on_left(MemberId member) {
    if (const auto found = peers_.find(member); found != peers_.end()) {
      found->second.is_connected = false;
    }
  }

  std::optional<WallTime> read(MemberId member, Instant now) const {
    const auto found = peers_.find(member);
    return found == peers_.end() || !found->second.is_recent(now)
               ? std::nullopt
               : std::optional(found->second.reading.wall + (now - found->second.sent_at));
  }

  // The readings of those that are far from this server's clock, in ascending order.
  std::vector<WallTime> read_differing(ClockReading own) const {
    constexpr Duration skew_max = seconds(10);
    std::vector<WallTime> readings;
    for (const auto& peer : peers_) {
      const WallTime wall = read(peer.first, own.now).value_or(own.wall);
      if (std::max(wall - own.wall, own.wall - wall) > skew_max) {
        readings.push_back(wall);
      }
    }
    std::ranges::sort(readings);
    return readings;
  }

 private:
  struct Peer {
    ClockReading reading;
    Instant sent_at;  // on this server's clock
    Instant heard_at;
    bool is_connected = false;

    // Long enough for the elections that follow its failure.
    bool is_recent(Instant now) const { return now < heard_at + seconds(60); }
  };

  SortedMap<MemberId, Peer> peers_;
};

}  // namespace rubus
