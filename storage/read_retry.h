// ReadRetry: holds back failed disk reads until it is clear that the storage as a whole works.
//
// After a failed read, the engine repairs the data from another replica. That is right for a bad
// sector and wrong for an outage. The supervisor therefore probes the directory before each retry,
// and closes the store if the probe fails.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/seam/disk.h"

namespace rubus {

class ReadRetry {
 public:
  enum class Verdict : std::uint8_t { not_a_read, held, final };

  // Remembers the operation if it is a new read.
  void track(const DiskOp& op);
  // A read that `has_own_retry` is not held, so it does not make the disk count as hung.
  Verdict on(const DiskDone& done, Instant now, bool has_own_retry);
  // When the held reads are to be repeated.
  Instant due_at() const { return due_at_; }
  // Appends the held reads to `disk`.
  void resubmit(std::vector<DiskOp>& disk);

 private:
  struct Read {
    DiskOp op;
    Instant failing_since = Instant::never();
    bool is_held = false;
  };

  // Of a read that has failed for the whole retry time.
  struct BadRange {
    Read read;
    Instant failed_at;  // the last time
  };

  bool is_in_bad_range(const DiskOp& op, Instant now);
  void on_success(const DiskOp& op, Instant now);

  std::vector<BadRange> bad_ranges_;
  Instant succeeded_at_;
  SortedMap<DiskTicket, Read> reads_;  // pending or held
  Instant due_at_ = Instant::never();
};

}  // namespace rubus
