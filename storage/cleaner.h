// Cleaner: gives back the room of segments in which little is still wanted, or much could be
// smaller.
//
// What is wanted of such a segment is appended again, messages in packs; then nothing in it is
// needed any more, and it goes the way of all unused segments. One segment at a time, one piece of
// it between two flushes. What cannot be read is not moved: such a segment stays.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/base/work_budget.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/frame_scan.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"
#include "storage/live_scan.h"
#include "storage/packer.h"
#include "storage/scribe.h"
#include "storage/space/compaction_policy.h"

namespace rubus {

class Cleaner {
 public:
  Cleaner(BlockPool& pool, const Journal& journal, Ledger& ledger, Scribe& scribe,
          DiskRequests& disk, const StoreSettings& settings)
      : pool_(pool),
        journal_(journal),
        ledger_(ledger),
        scribe_(scribe),
        scan_(pool, disk, piece_bytes, nullptr),
        live_scan_(ledger, disk, journal.scattered(), pool),
        packer_(journal, ledger, scribe, disk),
        policy_(settings, ledger.segments()) {}

  // There may be something to clean: a segment was filled, or a checkpoint was saved.
  void look_again() { is_idle_ = false; }
  // A checkpoint or a deleted log has changed what is live.
  void note_change() {
    policy_.note_change(journal_.end().place.segment);
    look_again();
  }
  // Chooses again among the segments that could not be read.
  void retry();
  bool take_has_skipped() { return std::exchange(has_skipped_, false); }
  bool awaits_read(DiskTicket ticket) const {
    return is_reading_ && (ticket == scan_.ticket() || ticket == live_scan_.ticket());
  }
  bool is_working() const { return segment_ != 0; }
  void finish_step(Instant now, const SpacePressure& pressure);
  Instant wake_at() const { return policy_.wake_at(); }
  // True if finish_step() has stopped only because its work was spent.
  bool wants_step() const { return wants_step_; }
  // Whether it was an answer to the cleaner.
  bool on(const DiskDone& done);

 private:
  static constexpr std::uint32_t piece_bytes = std::uint32_t{1} << 20U;

  bool may_append();
  bool choose();
  bool is_damage_harmless(const FrameView& view);
  bool is_live(const Log& log, const RecordWalk& walk, std::uint64_t sequence) const;
  void go_on();
  bool gather();
  bool gather_live();
  bool keep_wanted();
  void keep_record(const RecordWalk& walk);
  void keep_pack(const Log& log, const RecordWalk& walk);
  void keep_message(const Log& log, const RecordWalk& walk, std::uint64_t sequence,
                    std::string_view body);
  void keep_part(Log& log, const RecordWalk& walk);
  Place save_again(const Log& log, Record part, std::string_view body);
  void say_again(Record word);
  void keep_tombstone(const RecordWalk& walk);
  void keep_part_tombstone(Log& log, const RecordWalk& walk);

  BlockPool& pool_;
  const Journal& journal_;
  Ledger& ledger_;
  Scribe& scribe_;
  FrameScan scan_;
  LiveScan live_scan_;
  Packer packer_;
  CompactionPolicy policy_;
  SpacePressure pressure_;
  WorkBudget work_;
  std::uint64_t copied_bytes_ = 0;  // since copied_until_ was set
  Place copied_until_;
  std::uint32_t segment_ = 0;  // 0: none
  Slice left_;                 // of the frame that was read last
  Place left_at_;
  bool is_sparse_ = false;  // live_scan_ reads the segment; scan_ follows if anything is left
  bool is_reading_ = false;
  bool is_idle_ = true;
  bool wants_step_ = false;
  bool has_skipped_ = false;
};

}  // namespace rubus
