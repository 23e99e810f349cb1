// Ledger: what the journal holds, as far as it must be known to find it again, and what of it is
// still wanted.
//
// Every record is noted here once: when it is written, and when it is found at start, one by one or
// by the contents of its segment. So all ways lead to the same knowledge.
//
// A drop counts at once for readers, but gives room back only with the next checkpoint of its log:
// after a crash the engine is as old as the checkpoint, and may ask for what was dropped since.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "engine/base/sequence_set.h"
#include "engine/base/sorted.h"
#include "storage/ledger/contents.h"
#include "storage/ledger/entry_stretch.h"
#include "storage/ledger/message_index.h"
#include "storage/ledger/part_index.h"
#include "storage/ledger/record.h"
#include "storage/ledger/segment_table.h"
#include "storage/ledger/shared_log.h"

namespace rubus {

// The segments that may hold the records which a tombstone hides.
struct TombstoneScope {
  std::uint32_t first = 0;
  std::uint32_t last = UINT32_MAX;
};

// A message whose bytes are to be overwritten; see Eraser.
struct Erasure {
  std::uint64_t log = 0;
  std::uint64_t sequence = 0;
  Place place;  // of the run that holds it
  std::uint32_t bytes = 0;
  bool is_confirmed = false;  // it was said again, in a later frame than that of the message
  std::uint64_t entry = 0;    // the one that brought it: a checkpoint has to cover it first
};

// Says that all erasures whose words lie before `end` are finished, or were said again. To earlier
// releases it is an erasure in a segment that no longer exists.
inline Record erasure_mark(Place end) {
  Record mark;
  mark.kind = RecordKind::erase;
  mark.term = head_bytes;
  mark.sequence = packed(end);
  return mark;
}

struct Log {
  struct PendingPart {  // until the commit
    RecordKind kind;
    std::uint64_t key;
    std::uint64_t save;
    PartPlace part;
  };
  struct Span {  // of the entries behind the checkpoint
    std::uint32_t segment;
    std::uint64_t last_index;  // a checkpoint that covers it needs the segment no more
    // The last entry in it, 0: none. If it is a lower one, words about numbers that no message has
    // follow.
    std::uint64_t last_entry;
  };
  using Parts = PartIndex;

  std::uint64_t last_index = 0;
  std::uint64_t last_sequence = 0;
  std::uint64_t checkpoint = 0;  // index
  Place commit;                  // its record; segment 0: none
  std::uint64_t parts_sum = 0;   // of `parts`, as the commit tells it
  Parts parts;                   // of the checkpoint
  Parts dropped_chunks;          // `dropped` as it was then, or less
  std::vector<PendingPart> pending;
  std::vector<Span> spans;
  MessageIndex messages;
  SequenceSet dropped;
  SequenceSet unsaved;                  // of `dropped`, since the checkpoint
  std::vector<std::uint64_t> to_erase;  // likewise, and their bytes are to be overwritten
  // The frame that last took an entry, and where that says how far the log reaches in it.
  std::uint64_t frame = 0;
  std::size_t mark = 0;
  std::size_t noted_entries = 0;             // number in the contents of the segment
  std::uint32_t first_segment = UINT32_MAX;  // no earlier one has a record of it
  std::uint32_t last_segment = 0;            // with an entry
  Place turned_back;  // where entries or messages were not above those before; else 0
  std::unique_ptr<SharedLog> shared;  // null: a log of one node
  std::uint64_t counted_bytes = 0;    // its share of Ledger::memory_bytes()

  // Whether a checkpoint that was saved says that nobody asks for it again.
  bool is_given_up(std::uint64_t sequence) const {
    return dropped.has(sequence) && !unsaved.has(sequence);
  }
  SettledDrops given_up() const { return {&dropped, &unsaved}; }
};

class Ledger {
 public:
  static constexpr std::uint64_t bytes_per_erasure = 80;

  using Logs = SortedMap<std::uint64_t, Log>;
  Log* find(std::uint64_t log);
  Logs& logs() { return logs_; }
  const Logs& logs() const { return logs_; }
  SegmentTable& segments() { return segments_; }
  const SegmentTable& segments() const { return segments_; }
  // Words that older segments would contradict.
  const SortedMap<Place, TombstoneScope>& tombstones() const { return tombstones_; }
  void forget_tombstone(Place place);  // it was said again
  // Whether a segment before the tombstone's own may still hold what it hides.
  bool hides_older_records(Place tombstone) const;
  // Before the tombstone of a part is forgotten, its copy or a newer part takes over its scope.
  void pass_scope(Place tombstone, Place copy);
  void pass_scope(Place tombstone, Log& log, std::uint64_t key);
  // By the place of the word that asks for it.
  SortedMap<Place, Erasure>& erasures() { return erasures_; }
  void forget_erasure(Place word);  // it is done, or was said again
  // Call before the first record. An erasure then marks the segment of its message for compaction
  // and ends when that segment is removed.
  void erase_by_compaction() { erases_by_compaction_ = true; }
  // Whether this message may be half overwritten.
  bool is_being_erased(const Record& message, Place place) const;
  // The highest name that a log ever had.
  std::uint64_t newest_log() const { return newest_log_; }
  void note_name(std::uint64_t log) { newest_log_ = std::max(newest_log_, log); }

  // False: the record contradicts those before it. `window`: see MessageIndex.
  bool note(const Record& record, Place place, Place window);
  bool note_entries(Log& log, const EntryStretch& entries, Place window);
  bool note(const Contents& contents);
  // Once the journal was read: what cuts say of all that was found. Returns where a log of one node
  // contradicts itself.
  std::optional<Place> settle_survey();

  // Nobody asks for these messages again. Numbers above the last message are left alone.
  static void drop(Log& log, std::uint64_t first, std::uint64_t last);
  static void drop(Log& log, std::uint64_t base, SequenceChunk offsets);

  // A message gets these numbers, which no checkpoint calls dropped any more.
  static void use_number(Log& log, std::uint64_t first, std::uint64_t last);

  // Of the segment that is being filled.
  Contents& contents() { return contents_; }
  void begin_segment(std::uint32_t segment, std::uint64_t before);
  // Until here every message counted as wanted, as the sets of dropped ones were not read yet.
  void end_start();
  // What was dropped since the checkpoint before is in this one.
  void settle_drops(Log& log);
  // After a large drop or the end of a log, segments count runs that are gone, until calls of
  // release_retired() have taken them off. It returns how many runs it has released.
  bool has_retired() const { return !retired_.empty(); }
  std::size_t release_retired();
  // What these chunks say, from `first` to before `end`, is said by another one.
  void forget_chunks(Log& log, std::uint64_t first, std::uint64_t end);
  void remove_segment(std::uint32_t segment);

  // An estimate from element counts. A log is counted again with each new run and checkpoint.
  std::uint64_t memory_bytes() const;

  // So that a part that is missing, or older than the commit, is noticed: modulo 2^56.
  static std::uint64_t sum_of(std::uint64_t key, const PartPlace& part);
  static std::uint64_t next_sum(const Log& log);  // with the pending parts

 private:
  Log& log_with_record(std::uint64_t id, std::uint32_t segment);
  void note_run(std::uint64_t id, Log& log, const Stretch& run, Place window);
  bool note_skipped(const Record& record, Place place);
  void note_span(Log& log, std::uint32_t segment, std::uint64_t last_index, bool has_entries);
  bool note_commit(const Record& record, Place place);
  void take_part(Log& log, const Log::PendingPart& part);
  void drop_log(std::uint64_t id, Place place);
  void retire(Log& log, std::uint64_t first, std::uint64_t end);
  void bury(Place place, TombstoneScope scope = {});
  void count_memory(Log& log);
  void forget_tombstones();
  bool note_erase(const Record& record, Place place);

  // Of shared logs (ledger_shared.cc).
  static SharedLog& share(Log& log);
  bool note_vote(const Record& record, Place place);
  bool note_cut(const Record& record, Place place);
  bool note_freed(const Record& record, Place place);
  void free_messages(Log& log, std::uint64_t first, std::uint64_t last);
  void settle_spans(Log& log);
  void settle_freed(Log& log);
  static void fill_gaps(Log& log);

  Logs logs_;
  SegmentTable segments_;
  SortedMap<Place, TombstoneScope> tombstones_;
  SortedMap<Place, Erasure> erasures_;
  Contents contents_;
  std::vector<RetiredRuns> retired_;  // each has a block
  std::uint64_t retired_bytes_ = 0;
  std::uint64_t newest_log_ = 0;
  std::uint64_t log_bytes_ = 0;  // the sum of Log::counted_bytes
  bool is_starting_ = true;
  bool erases_by_compaction_ = false;
};

}  // namespace rubus
