// LogTail: what a group knows of its log without asking the store.
//
// The term of every entry that may still be asked for, as runs (one pair per leadership, so a
// handful of words), and the newest entries themselves, for those who need them again. Both sides
// of the log are the store's: what is behind, and what is not in memory any more.
//
// Invariants: base() <= durable() <= last() but for a log that began anew from a snapshot, which is
// durable only when the store says so; terms never fall; entries in memory have no gaps and end
// with the last.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/ensure.h"
#include "engine/base/slim_deque.h"
#include "engine/raft/raft_types.h"

namespace rubus {

class LogTail {
 public:
  // The last entry that cannot be had any more: of a checkpoint, or none.
  LogPosition base() const { return runs_.front(); }
  LogPosition last() const { return {runs_.back().term, last_}; }
  // Up to here the entries are on the disk, as they are now.
  std::uint64_t durable() const { return durable_; }

  // Of an index from base() to last().
  std::uint64_t term_at(std::uint64_t index) const;
  LogPosition at(std::uint64_t index) const { return {term_at(index), index}; }
  bool has(LogPosition position) const {
    return position.index >= base().index && position.index <= last_ &&
           term_at(position.index) == position.term;
  }
  // Up to `index` the last entry whose term is at most `term`; base() if there is none.
  LogPosition last_at_most(std::uint64_t index, std::uint64_t term) const;

  void append(RaftEntry entry);
  void cut(std::uint64_t after);
  void restart(LogPosition base);
  void set_durable(std::uint64_t index) {
    ensure(index <= last_, "only what is in the log is durable");
    durable_ = index > durable_ ? index : durable_;
  }

  // Null: it is not in memory, or not in the log.
  const RaftEntry* find(std::uint64_t index) const {
    const std::uint64_t first = last_ + 1 - entries_.size();
    return index < first || index > last_ ? nullptr
                                          : &entries_[static_cast<std::size_t>(index - first)];
  }
  // Entries before `index` are needed by nobody, and no more than `bytes_max` stay in memory.
  // Entries after `pinned_after` stay in any case.
  void trim(std::uint64_t index, std::uint64_t bytes_max, std::uint64_t pinned_after = index_max);
  // Entries up to `index` will never be asked for again.
  void forget_until(std::uint64_t index);

 private:
  std::vector<LogPosition> runs_{LogPosition()};  // the base, then the first entry of each term
  std::uint64_t last_ = 0;
  std::uint64_t durable_ = 0;
  SlimDeque<RaftEntry> entries_;
  std::uint64_t bytes_ = 0;  // of entries_
};

}  // namespace rubus
