// SpaceManager: keeps enough of the disk for the writes that free space (decision 24).
//
// It compares the available bytes (capacity less journal and reserve) with a margin:
//
//   below 8 margins    compaction works harder, in three steps
//   below 2 margins    acknowledgements are delayed while compaction runs
//   below 1 margin     the disk is full: no new messages
//   below 1/4 margin   no replicated messages either
//
// When a write fails for lack of space anyway, it deletes a reserve file. The disk then counts as
// full until the reserve is complete again. Messages get at most three quarters of the reserve.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/store.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"
#include "storage/space/capacity_estimate.h"
#include "storage/space/compaction_policy.h"
#include "storage/space/reserve_files.h"

namespace rubus {

class SpaceManager {
 public:
  SpaceManager(const StoreSettings& settings, Journal& journal, const Ledger& ledger,
               DiskRequests& disk);

  // Sees every answer of the disk first, also during recovery. True: it was meant for this class.
  bool on(const DiskDone& done, Instant now);
  // Messages were dropped. Their space returns only after a checkpoint.
  void note_drop(Instant now, std::uint64_t sequences = 1);
  // Adds SpaceChanged and CheckpointWanted. Only once the store is ready.
  void report(Instant now, std::vector<StoreEvent>& events);
  void finish_step(Instant now, bool is_ready);
  Instant wake_at() const;

  bool is_full() const { return state_.is_full; }
  // Whether the first lack of space should close the store: what it has not written yet would use
  // up the reserve. After that, a follower may need the reserve for the leader's entries.
  bool must_discard_unwritten() const {
    return !has_run_out_ && !reserve_.empty() &&
           journal_.unwritten_bytes() > reserve_.bytes() / 4 * 3;
  }
  SpacePressure pressure() const;
  // How long an acknowledgement should wait for running compaction.
  Duration delay() const;
  // How many bytes of unused segments may wait to be removed together.
  std::uint64_t removal_batch_bytes() const;

 private:
  SpaceChanged next_state() const;
  std::uint64_t spare_bytes() const;
  bool is_checkpoint_worthwhile() const;
  void check_deadline(Instant now);
  void adjust_reserve(Instant now);

  std::uint64_t size() const { return ledger_.segments().file_bytes() + reserve_.bytes(); }
  std::uint64_t journal_bytes() const;
  std::uint64_t free_bytes() const;
  std::uint64_t available(std::uint64_t capacity) const;
  std::uint64_t margin(std::uint64_t capacity) const;
  std::uint64_t reserve_file_bytes() const;
  std::uint64_t reserve_for(std::uint64_t journal_size) const;

  const StoreSettings& settings_;
  Journal& journal_;
  const Ledger& ledger_;
  DiskRequests& disk_;
  ReserveFiles reserve_;
  CapacityEstimate capacity_;
  SpaceChanged state_;  // as the engine knows it
  bool has_listing_ = false;
  bool has_measured_ = false;
  bool has_run_out_ = false;  // a write found no space, and the reserve is incomplete since
  bool must_release_ = false;
  bool is_checkpoint_due_ = false;
  DiskTicket measuring_;
  Place measured_end_;  // of the journal, at the last measurement
  Instant measure_at_;  // at the earliest
  Instant refill_at_;   // at the earliest
  Instant checkpoint_at_ = Instant::never();
  std::uint32_t checkpoint_segment_ = 0;  // of the last checkpoint requested for a full disk
};

}  // namespace rubus
