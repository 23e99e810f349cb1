// Eraser: overwrites the bytes of messages that are to leave no trace, where they lie.
//
// With the checkpoint that calls a message dropped the journal says where its bytes are. Once that
// is durable it is said again, so that the frame which holds the message is not the last one: only
// there a half written frame would be taken for a torn flush. Then the bytes are overwritten, and
// the words forgotten. After a crash they are found again, and all this begins anew. Erasures that
// follow each other in one segment share a sync. A mark in the journal tells the next start which
// words are finished.
//
// So a record that looks erased at a start is overwritten once more: the process before may have
// left that in the page cache only; and where its sync had failed, no other one would ever bring it
// to the disk.
//
// An erased record is neither damaged nor a message: readers pass over it. Older copies
// go with their segment; format.md says when.
//
// An append-only journal overwrites nothing. There the ledger marks the segment for compaction, and
// the eraser only makes that possible: it rolls the journal and asks for checkpoints.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/flipped_bit.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"
#include "storage/scribe.h"

namespace rubus {

class Eraser {
 public:
  Eraser(BlockPool& pool, Journal& journal, Ledger& ledger, Scribe& scribe, DiskRequests& disk)
      : pool_(pool),
        journal_(journal),
        ledger_(ledger),
        scribe_(scribe),
        disk_(disk),
        repair_(pool) {}

  void finish_step();
  // Adds an ErasuresChanged if one is due.
  void report(std::vector<StoreEvent>& events);
  bool awaits(DiskTicket ticket) const { return ticket == ticket_; }
  // The process is about to end, and the next start continues the erasures.
  void stop() { is_stopped_ = true; }
  // Resumes the erasures that have failed.
  void retry();
  bool take_has_skipped() { return std::exchange(has_skipped_, false); }
  // Whether a segment with an erased message waits for a checkpoint before it can be compacted.
  bool take_checkpoint_request() { return std::exchange(needs_checkpoint_, false); }
  // Whether it was an answer to the eraser.
  bool on(const DiskDone& done, std::vector<StoreEvent>& events);

 private:
  struct Unsynced {
    Place word;
    Place record;
  };

  void prepare_compaction();
  bool choose();
  void finish(Place word);
  void mark_finished();
  void skip(Erasure& erasure);
  void on_synced(DiskStatus status);
  void look_for_message(Slice bytes, Erasure& erasure);
  static bool holds_others(const RecordWalk& walk, const Log& log);
  void keep_others(const RecordWalk& walk, const Log& log);
  void say_again(const Erasure& erasure);
  void overwrite(const RecordWalk& walk);

  BlockPool& pool_;
  Journal& journal_;
  Ledger& ledger_;
  Scribe& scribe_;
  DiskRequests& disk_;
  RecordRepair repair_;
  DiskTicket ticket_;  // 0: nothing is under way
  Place writing_to_;   // segment 0: nowhere
  Place word_;         // of the erasure that is under way
  bool is_syncing_ = false;
  bool has_skipped_ = false;
  std::vector<Unsynced> unsynced_;  // all in one segment
  Place looked_at_;                 // the durable end when there was nothing to do
  // By this process, and durably. Several words may speak of one record.
  SortedSet<Place> overwritten_;
  std::string bytes_;
  std::size_t unmarked_ = 0;  // words that were finished since the last mark
  bool needs_checkpoint_ = false;
  bool is_full_ = false;
  bool is_stopped_ = false;
};

}  // namespace rubus
