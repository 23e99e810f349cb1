// Store: keeps the logs of a shard, on its disk or in memory.
//
// The shell's half of it is disk requests and their answers; the engine's half is wishes and events
// (engine/seam/store.h). One step of a shard: begin_step(), on() for each answer of the disk,
// perform() for the engine's wishes (as often as events lead to new ones), finish_step().
//
// What the events promise:
// - StoreReady comes after all that was found; before it there are no wishes. What is told then is
//   durable, also what no EntriesDurable had promised before the crash.
// - EntriesDurable{log, index}: all wishes up to the one that appended `index`, of all logs, are on
//   the disk. After a crash the entries of a log are a prefix of those appended, never shorter than
//   what was promised.
// - A checkpoint counts as a whole or not at all; until the newest is durable the one before does.
// - ReadMessages sees what was appended before it, durable or not. MessagesRead may hold fewer
//   messages than would fit, but one at least if there is any in the range.
// - DropMessages takes effect at once, and for the time after a restart with the next checkpoint of
//   the log: what was dropped behind it is there again, and applying the entries drops it anew.
// - EraseMessage does the same, and wants a checkpoint within a second; once that is durable the
//   bytes are overwritten. Until then a restart brings the message back, as with a drop.
// - A log that several nodes share begins with a vote, right after OpenLog. The number of a message
//   is that of whoever used it last: an entry, or AdoptMessage. After a crash the end of the log is
//   the one before a DropSuffix or what followed it, never some of both.
// - ReadEntries finds entries as far back as the checkpoint before the newest, unless their segment
//   was given back because little in it was wanted: then a snapshot is small.
//
// Ownership: slices in events come from `blocks` and may be kept; a small one may hold 64 KiB.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/time.h"
#include "engine/seam/disk.h"
#include "engine/seam/store.h"
#include "storage/checkpoint_reader.h"
#include "storage/cleaner.h"
#include "storage/entry_reader.h"
#include "storage/eraser.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/journal.h"
#include "storage/journal/read_patches.h"
#include "storage/journal/store_settings.h"
#include "storage/ledger/ledger.h"
#include "storage/maintenance_retry.h"
#include "storage/memory_log.h"
#include "storage/message_reader.h"
#include "storage/replicated_memory_log.h"
#include "storage/scribe.h"
#include "storage/space/space_manager.h"
#include "storage/space/write_throttle.h"
#include "storage/start/recovery.h"
#include "storage/start/superblock.h"
#include "storage/sweeper.h"

namespace rubus {

class Store {
 public:
  Store(BlockPool& blocks, const StoreSettings& settings);
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  void start(std::vector<DiskOp>& disk);
  void begin_step(Instant now) { now_ = now; }
  void on(const DiskDone& answer, std::vector<StoreEvent>& events);
  // Some answers are there at once. Does not clear the wishes, but empties checkpoint parts.
  void perform(StoreWishes& wishes, std::vector<StoreEvent>& events);
  // Writes all of their records in one frame, whatever its size.
  void perform_atomically(StoreWishes& wishes, std::vector<StoreEvent>& events);
  void finish_step(Instant now, std::vector<DiskOp>& disk);
  Instant wake_at() const;

  // Logs in memory outlive a failed store, and are served while its successor is not ready.
  void take_memory_logs(Store& failed) {
    WorkBudget unlimited;
    failed.sweep_memory_logs(unlimited);
    memory_logs_.swap(failed.memory_logs_);
    unclaimed_logs_.swap(failed.unclaimed_logs_);
    unclaimed_logs_.merge(failed.replicated_memory_logs_);
  }
  bool is_in_memory(LogId log) const { return memory_logs_.contains(log.value); }
  // Skips the requests for other logs: the engine made them before it learned of the failure.
  void perform_in_memory(StoreWishes& wishes, std::vector<StoreEvent>& events);

  // Compaction and erasure repeat their failed reads themselves.
  bool is_for_maintenance(DiskTicket read) const {
    return eraser_.awaits(read) || cleaner_.awaits_read(read);
  }
  bool is_ready() const { return is_ready_; }
  bool must_discard_unwritten() const { return is_ready_ && space_.must_discard_unwritten(); }
  std::uint64_t synced_frames() const { return journal_.durable_number(); }
  bool has_met_hole() const { return has_met_hole_; }  // a new one, during recovery
  bool has_found_corrupt_part() const { return checkpoint_reader_.has_found_corruption(); }
  // Some entries wait for company on their way to the disk: not the moment to end the process.
  bool has_unwritten() const {
    return is_ready_ && (journal_.has_unwritten() || superblocks_.delays_stop());
  }
  // The process ends as soon as has_unwritten() is false.
  void stop() {
    if (is_ready_) {
      superblocks_.stop();
      eraser_.stop();
    }
  }
  std::uint64_t file_bytes() const { return ledger_.segments().file_bytes(); }
  // Of its tables.
  std::uint64_t memory_bytes() const {
    return ledger_.memory_bytes() + journal_.scattered().memory_bytes();
  }
  const SegmentTable& segments() const { return ledger_.segments(); }

  template <class V>
  void visit(V& v) const {
    v("segment", journal_.end().place.segment);
    v("offset", journal_.end().place.offset);
    v("frame", journal_.end().number);
    v("chain", journal_.end().chain);
    v("logs", ledger_.logs().size());
  }

 private:
  using Events = std::vector<StoreEvent>;

  void carry_out(const OpenLog& wish, const StoreWishes& all, Events& events);
  void carry_out(const AppendEntry& wish, const StoreWishes& all, Events& events);
  void carry_out(const ReadMessages& wish, const StoreWishes& all, Events& events);
  void carry_out(const DropMessages& wish, const StoreWishes& all, Events& events);
  void carry_out(const DropRanges& request, const StoreWishes& all, Events& events);
  void carry_out(const DropChunk& request, const StoreWishes& all, Events& events);
  void carry_out(const DropParts& request, const StoreWishes& all, Events& events);
  void carry_out(const EraseMessage& wish, const StoreWishes& all, Events& events);
  void carry_out(SaveCheckpoint& wish, const StoreWishes& all, Events& events);
  void carry_out(const DropLog& wish, const StoreWishes& all, Events& events);
  void carry_out(const ReadParts& request, const StoreWishes& all, Events& events);
  // Of shared logs (store_shared.cc).
  void carry_out(const SaveVote& wish, const StoreWishes& all, Events& events);
  void carry_out(const DropSuffix& wish, const StoreWishes& all, Events& events);
  void carry_out(const ReadEntries& wish, const StoreWishes& all, Events& events);
  void carry_out(const ReadCheckpoint& wish, const StoreWishes& all, Events& events);
  void carry_out(const AdoptMessage& wish, const StoreWishes& all, Events& events);

  std::size_t append_to_journal(std::span<const StoreWish> requests, std::string_view texts);
  template <class Request>
  void carry_out_in_memory(const Request& request, const StoreWishes& all, Events& events);
  void reopen_memory_logs(Events& events, std::size_t first);
  void save_memory_vote(SaveVote vote);
  void save_missing_memory_votes();
  void retire(MemoryLog messages);
  void sweep_memory_logs(WorkBudget& work);

  void open();
  void note_journal_progress();
  void report_backlog(Events& events);
  Log& log_of(LogId id);
  Log& shared_log_of(LogId id);
  void repair_if_damaged(Log& log, LogId id);
  SortedMap<std::uint64_t, std::string> changed_chunks(Log& log);

  BlockPool& blocks_;
  const StoreSettings settings_;
  DiskRequests disk_;
  Ledger ledger_;
  ReadPatches patches_;
  Journal journal_;
  Scribe scribe_;
  MessageReader reader_;
  EntryReader entry_reader_;
  CheckpointReader checkpoint_reader_;
  Cleaner cleaner_;
  Sweeper sweeper_{journal_, ledger_, scribe_};
  Eraser eraser_;
  MaintenanceRetry maintenance_retry_;
  SuperblockPair superblocks_;
  SpaceManager space_;
  WriteThrottle throttle_;
  bool has_met_hole_ = false;
  std::unique_ptr<Recovery> recovery_;  // null: done
  bool is_ready_ = false;
  bool is_backlog_high_ = false;
  std::uint32_t known_segments_ = 0;     // in the ledger, the last
  std::uint32_t durable_segment_ = 0;    // that holds the newest durable frame
  Instant now_;                          // of the step
  Instant erase_at_ = Instant::never();  // when a checkpoint is wanted for messages to be erased
  std::string damage_;                   // until StoreReady tells it
  std::vector<LostLog> lost_;            // likewise
  SortedMap<std::uint64_t, MemoryLog> memory_logs_;
  SortedMap<LogId, ReplicatedMemoryLog> replicated_memory_logs_;
  SortedMap<LogId, ReplicatedMemoryLog> unclaimed_logs_;  // of a failed store, until recovery ends
  std::vector<MemoryLog> retired_logs_;                   // deleted, but not yet freed
  bool needs_memory_sweep_ = false;
  LogId recent_id_;  // of recent_: entries come in runs of one log
  Log* recent_ = nullptr;
};

}  // namespace rubus
