// EntryIndex: where the entries of a shared log lie, and which messages they brought.
//
// Like MessageIndex it knows runs: short stretches of one segment that hold, among other records,
// all entries from the first to the last. It reaches back to the checkpoint before the newest, as
// far as the segments are still there.
//
// Behind the newest checkpoint, where alone a log may be cut, it also knows the numbers of messages
// that entries used up: 32 bytes for each time that an entry without a message, or with a gap
// before it, stands between others.
#pragma once

#include <cstdint>

#include "engine/base/sequence_set.h"
#include "engine/base/slim_deque.h"
#include "storage/ledger/entry_stretch.h"

namespace rubus {

struct EntryRun {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  Place place;              // of the first
  std::uint32_t bytes = 0;  // up to the end of the last
};

class EntryIndex {
 public:
  using Runs = SlimDeque<EntryRun>;

  // No message has the numbers from `first` up to that of the next entry.
  void skip(std::uint64_t first) { skipped_from_ = first; }
  // It joins the run before it if that begins in `window` or behind; see MessageIndex.
  void add(const EntryStretch& entries, Place window);
  // What follows joins no run: entries that do not count may lie between.
  void end_run() { is_run_over_ = true; }
  // These messages belong to no entry any more.
  void take_messages(std::uint64_t first, std::uint64_t last);

  // The entries above `after` are no more. Returns the numbers that they had used up.
  SequenceSet cut(std::uint64_t after);
  // Nobody reads entries up to `entries` again, or cuts any up to `checkpoint` off.
  void forget(std::uint64_t entries, std::uint64_t checkpoint);

  // The run with this entry; runs().end(): it is not known.
  Runs::const_iterator find(std::uint64_t index) const;
  const Runs& runs() const { return runs_; }
  std::uint64_t memory_bytes() const {
    return runs_.size() * sizeof(EntryRun) + brought_.size() * sizeof(Brought) +
           taken_.memory_bytes();
  }

 private:
  struct Brought {  // by neighbours one message each, or by a single entry that skipped numbers
    std::uint64_t first_index;
    std::uint64_t last_index;
    std::uint64_t first;  // number
    std::uint64_t last;
  };

  Runs runs_;
  SlimDeque<Brought> brought_;
  std::uint64_t highest_ = 0;  // number in brought_, or above
  SequenceSet taken_;          // of those numbers
  std::uint64_t skipped_from_ = 0;
  bool is_run_over_ = false;
};

}  // namespace rubus
