// DiskWatch: times disk operations from request to completion, and reports slow and failed ones.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "engine/observer/episode.h"
#include "engine/seam/disk.h"

namespace rubus {

struct FsyncStats {
  std::uint64_t count = 0;
  Duration total;
  Duration last;
  Duration longest;
};

class DiskWatch {
 public:
  static constexpr Duration slow_threshold = milliseconds(250);

  void on_requested(const DiskOp& operation, Instant now);
  void on_done(const DiskDone& done, Instant now);
  void poll(const EventClock& clock, std::vector<HistoryEvent>& events);

  const FsyncStats& fsyncs() const { return fsyncs_; }
  // When the oldest unfinished read or write was requested; never() if there is none.
  Instant waiting_since() const { return pending_.empty() ? Instant::never() : pending_[0].since; }
  Duration waiting_for(Instant now) const { return now - std::min(now, waiting_since()); }
  // When the disk counts as hung unless an operation finishes; never() if none is under way.
  Instant hung_at() const;
  // The same, unless the disk is working through a long queue.
  Instant stuck_at() const { return std::max(hung_at(), progress_at_ + seconds(3)); }
  // The store has been repeating a read for some seconds, in vain.
  bool fails_to_read(Instant now) const;
  // The age of the oldest unfinished operation if the disk hangs, and otherwise 0.
  Duration hung_for(Instant now) const;
  bool has_open_episode() const { return slow_.is_open() || failed_.is_open(); }

 private:
  struct Pending {
    DiskTicket ticket;
    Instant since;
    bool is_fsync = false;
  };
  struct Failing {
    DiskTicket ticket;
    Instant since;
    Instant until;  // unless it fails again
  };

  void watch_retries(const DiskDone& done, Instant now);

  std::vector<Pending> pending_;  // oldest first
  Instant progress_at_;           // when the oldest of them last finished
  Failing failing_;
  FsyncStats fsyncs_;
  Episode slow_{EventKind::slow_io};
  Episode failed_{EventKind::failed_io};
  std::vector<Pending> background_;  // other operations, which a flush may wait for; oldest first
};

}  // namespace rubus
