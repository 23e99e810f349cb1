// PeerClocks: what the wall clocks of the other servers read, from their reports. See ADR 167.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/raft/raft_types.h"

namespace rubus {

// A smaller change of the wall clock is ordinary skew or drift.
inline constexpr Duration clock_step_min = seconds(1);

struct ClockReading {
  Instant now;
  WallTime wall;

  // What the wall clock reads at `later` if nothing sets it.
  WallTime at(Instant later) const { return wall + (later - now); }
  bool differs_from(ClockReading other, Duration tolerance = clock_step_min) const {
    return std::max(at(other.now) - other.wall, other.wall - at(other.now)) > tolerance;
  }
};

// A clock that a jump has replaced: what it read last, and how long ago.
struct ReplacedClock {
  WallTime wall;
  Duration age;
};

class PeerClocks {
 public:
  static constexpr std::size_t clocks_max = 16;

  // The report with the shortest delay relates the two monotonic clocks, so a late one does not
  // look like a slow wall clock.
  void on_report(MemberId member, ClockReading reading, std::span<const ReplacedClock> replaced,
                 Instant now) {
    erase_if(peers_, [now](const auto& each) { return !each.second.is_recent(now); });
    const WallTime expected = read(member, now).value_or(reading.wall);
    Peer& peer = peers_[member];
    if (peer.is_connected && peer.reading.differs_from(reading)) {
      on_jump({now, peer.reading.at(reading.now)});
    } else if (!peer.is_connected && reading.wall - expected > skew_max) {
      on_jump({now, expected});
    }
    const Duration drift{(now - peer.heard_at).nanoseconds / 1000};
    const Instant arrival =
        peer.sent_at + std::max(reading.now - peer.reading.now, Duration()) + drift;
    peer = {reading, peer.is_connected ? std::min(now, arrival) : now, now, true};
    for (const ReplacedClock& each : replaced) {
      on_jump({peer.sent_at - std::min(each.age, jump_retention), each.wall});
    }
  }
  void on_left(MemberId member) {
    if (const auto found = peers_.find(member); found != peers_.end()) {
      found->second.is_connected = false;
    }
  }

  // `replaced` is what this server's clock or a peer's would read without the jump.
  void on_jump(ClockReading replaced) {
    forget_old_jumps(replaced.now);
    // Peers report the same jump back. Of two equal clocks, the later one can have written more.
    const auto known = std::ranges::find_if(replaced_, [replaced](ClockReading each) {
      return each.wall == replaced.wall || !each.differs_from(replaced);
    });
    if (known == replaced_.end()) {
      add_if_new(replaced_, replaced);
    } else if (known->wall < replaced.wall) {
      *known = replaced;
    }
  }
  // For peers, which may have been down during the jumps. The clock of a server that has left
  // counts as replaced soon after its last report.
  std::vector<ReplacedClock> replaced_clocks(ClockReading own) const {
    std::vector<ReplacedClock> clocks;
    const auto add = [&clocks, own](ClockReading clock) {
      if (own.now < clock.now + jump_retention && clocks.size() < clocks_max) {
        clocks.push_back({clock.wall, own.now - clock.now});
      }
    };
    for (const auto& [member, peer] : peers_) {
      const ClockReading last{peer.sent_at, peer.reading.wall};
      if (!peer.is_connected && own.differs_from(last, skew_max)) {
        const Instant end = std::min(own.now, last.now + skew_max);
        add({end, last.at(end)});
      }
    }
    std::ranges::for_each(replaced_, add);
    return clocks;
  }
  // A storage outage keeps leaders from logging a jump, so the clocks from before count as peers.
  void on_store_closed(ClockReading own) {
    if (own.now >= former_until_) {
      former_.clear();
    }
    former_until_ = Instant::never();
    forget_old_jumps(own.now);
    for (const ClockReading& each : replaced_) {
      add_if_new(former_, each);
    }
    add_if_new(former_, own);
    for (const auto& peer : peers_) {
      add_if_new(former_, {own.now, read(peer.first, own.now).value_or(own.wall)});
    }
  }
  void on_store_opened(Instant now) { former_until_ = now + retention; }

  std::optional<WallTime> read(MemberId member, Instant now) const {
    const auto found = peers_.find(member);
    return found == peers_.end() || !found->second.is_recent(now)
               ? std::nullopt
               : std::optional(found->second.reading.wall + (now - found->second.sent_at));
  }

  // The readings of those that are far from this server's clock, in ascending order. A clock that
  // was replaced, or has long been silent, counts only if it can have written `last_stamp`.
  std::vector<WallTime> read_differing(ClockReading own, WallTime last_stamp) const {
    std::vector<WallTime> readings;
    for (const auto& [member, peer] : peers_) {
      const WallTime wall = read(member, own.now).value_or(own.wall);
      if (own.differs_from({own.now, wall}, skew_max) &&
          (own.now < peer.heard_at + retention || last_stamp < peer.reading.wall + skew_max)) {
        readings.push_back(wall);
      }
    }
    for (const ClockReading& former : former_) {
      if (own.now < former_until_ && former.differs_from(own, skew_max)) {
        readings.push_back(former.at(own.now));
      }
    }
    // A stream may have had no leader that could log the jump.
    for (const ClockReading& replaced : replaced_) {
      if (own.now < replaced.now + jump_retention && replaced.differs_from(own, skew_max) &&
          last_stamp < replaced.wall + clock_step_min) {
        readings.push_back(replaced.at(own.now));
      }
    }
    std::ranges::sort(readings);
    return readings;
  }

 private:
  static constexpr Duration skew_max = seconds(10);
  // Long enough for the elections that follow a failure.
  static constexpr Duration retention = seconds(60);
  // The write that logs a jump can hang for minutes before it fails, and a quorum can be as late.
  static constexpr Duration jump_retention = seconds(600);

  struct Peer {
    ClockReading reading;
    Instant sent_at;  // on this server's clock
    Instant heard_at;
    bool is_connected = false;

    bool is_recent(Instant now) const { return now < heard_at + jump_retention; }
  };

  void forget_old_jumps(Instant now) {
    std::erase_if(replaced_, [now](ClockReading each) { return now >= each.now + jump_retention; });
  }
  static void add_if_new(std::vector<ClockReading>& clocks, ClockReading clock) {
    const auto differs = [clock](ClockReading each) { return each.differs_from(clock); };
    if (std::ranges::all_of(clocks, differs)) {
      clocks.push_back(clock);
    }
    if (clocks.size() > clocks_max) {
      clocks.erase(std::ranges::min_element(clocks, {}, &ClockReading::now));
    }
  }

  SortedMap<MemberId, Peer> peers_;
  std::vector<ClockReading> replaced_;
  std::vector<ClockReading> former_;  // from before the store closed
  Instant former_until_;
};

}  // namespace rubus
