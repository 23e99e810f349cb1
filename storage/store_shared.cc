// Wishes that only logs have which several nodes share.
#include "engine/base/ensure.h"
#include "storage/store.h"

namespace rubus {

Log& Store::shared_log_of(LogId id) {
  Log& log = log_of(id);
  ensure(log.shared != nullptr, "a log that several nodes share begins with a vote");
  return log;
}

// The log is what was told of it at start, from the first wish on that changes it.
void Store::repair_if_damaged(Log& log, LogId id) {
  if (log.shared != nullptr && log.shared->loss != nullptr) {
    scribe_.begin_repair(log, id.value);
    cleaner_.look_again();
  }
}

void Store::carry_out(const SaveVote& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  ensure(!memory_logs_.contains(wish.log.value), "a log that several nodes share is on the disk");
  log_of(wish.log);
  scribe_.append_vote(wish);
}

void Store::save_memory_vote(SaveVote vote) {
  if (ledger_.find(vote.log.value) == nullptr) {
    journal_.keep_together(2 * head_bytes);
    Events none;
    carry_out(OpenLog{vote.log, false}, {}, none);
  }
  vote.is_whole = false;  // the next process will not have the entries
  scribe_.append_vote(vote);
}

void Store::save_missing_memory_votes() {
  for (const auto& [id, log] : replicated_memory_logs_) {
    const Log* const stored = ledger_.find(id.value);
    if (stored == nullptr || stored->shared == nullptr ||
        stored->shared->vote.term != log.vote().term ||
        stored->shared->vote.vote != log.vote().vote) {
      save_memory_vote(log.vote());
    }
  }
}

// Behind the end there is nothing to say before the checkpoint comes.
void Store::carry_out(const DropSuffix& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  Log& log = shared_log_of(wish.log);
  repair_if_damaged(log, wish.log);
  ensure(wish.after >= log.checkpoint, "what a checkpoint stands for is certain");
  log.shared->cuts = wish.cuts;
  log.shared->is_cut = true;
  if (wish.after < log.last_index) {
    scribe_.cut(log, wish.log.value, wish.after);
    cleaner_.look_again();  // the removed entries no longer hold their segments
  }
  log.shared->is_ahead = wish.after > log.last_index;
  log.last_index = wish.after;
}

void Store::carry_out(const ReadEntries& wish, const StoreWishes& /*all*/, Events& events) {
  entry_reader_.read(wish, ledger_.find(wish.log.value), events);
}

void Store::carry_out(const ReadCheckpoint& wish, const StoreWishes& /*all*/, Events& events) {
  checkpoint_reader_.read(wish, ledger_.find(wish.log.value), events);
}

void Store::carry_out(const AdoptMessage& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  Log& log = shared_log_of(wish.log);
  Record record;
  record.log = wish.log.value;
  record.sequence = wish.sequence;
  scribe_.append_message(log, record, wish.bytes.view());
  cleaner_.note_change();  // a snapshot of small messages fits only if it is packed as it arrives
}

}  // namespace rubus
