// CompactionPolicy: chooses the segment that the Cleaner compacts next.
//
// In order: segments that must be rewritten, the segment that frees the largest share of its size,
// small files to merge, and segments with messages to compress or, while the ledger is large, with
// many short runs. The share that is worth the copying falls from a half to a sixteenth as the disk
// fills, and a segment that is worth it then comes first. ErasurePacer may postpone a rewrite.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "storage/journal/store_settings.h"
#include "storage/ledger/segment_table.h"
#include "storage/space/erasure_pacer.h"

namespace rubus {

struct SpacePressure {
  static constexpr std::uint64_t relaxed = 2;
  static constexpr std::uint64_t highest = 16;

  std::uint64_t divisor = relaxed;      // compaction has to free a segment's size divided by this
  std::uint64_t writable = UINT64_MAX;  // bytes that the disk still takes, with the reserve
  bool is_full = false;
  bool is_ledger_large = false;

  friend bool operator==(const SpacePressure&, const SpacePressure&) = default;
};

class CompactionPolicy {
 public:
  CompactionPolicy(const StoreSettings& settings, const SegmentTable& segments)
      : settings_(settings), segments_(segments) {}

  // The engine has changed the store while the journal was in `segment`. Later segments hold only
  // the output of compaction; leaving them alone guarantees that compaction ends.
  void note_change(std::uint32_t segment) { last_changed_ = segment; }
  // Call in each step, with the number of all erasures so far. True if a postponed rewrite is due.
  bool advance(Instant now, std::uint64_t erasures);
  Instant wake_at() const {
    return has_postponed_ ? std::max(rewrite_at(), now_) : Instant::never();
  }
  // A segment before `end`; 0: none.
  std::uint32_t choose(std::uint32_t end, const SpacePressure& pressure);

 private:
  Instant rewrite_at() const { return pacer_.due_at(segments_.live_bytes()); }
  bool may_rewrite(const SegmentUse& use);
  bool is_removal_pending(std::uint32_t end) const;
  std::uint32_t next_to_merge(std::uint32_t end);
  void plan_merge(std::uint32_t end);

  const StoreSettings& settings_;
  const SegmentTable& segments_;
  ErasurePacer pacer_;
  Instant now_;
  bool has_postponed_ = false;
  std::uint32_t last_changed_ = 0;
  std::vector<std::uint32_t> merging_;  // the next one last
};

}  // namespace rubus
