// ReadRetry: holds back failed disk reads until it is clear that the storage as a whole works.
//
// After a failed read, the engine repairs the data from another replica. That is right for a bad
// sector and wrong for an outage. The supervisor therefore probes the directory before each retry,
// and closes the store if the probe fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/seam/disk.h"

namespace rubus {

class ReadRetry {
 public:
  enum class Verdict : std::uint8_t { not_a_read, held, final };

  // Remembers the operation if it is a read.
  void track(const DiskOp& op);
  Verdict on(const DiskDone& done, Instant now);
  // When the held reads are to be repeated.
  Instant due_at() const { return due_at_; }
  // Appends the held reads to `disk` and returns their number.
  std::size_t resubmit(std::vector<DiskOp>& disk);

 private:
  struct Read {
    DiskOp op;
    Instant failing_since = Instant::never();
    bool is_held = false;
  };

  bool has_failed_before(const DiskOp& op) const;

  std::vector<DiskOp> hopeless_;       // the last reads that have failed for the whole time
  SortedMap<DiskTicket, Read> reads_;  // pending or held
  Instant due_at_ = Instant::never();
};

}  // namespace rubus
