// EntryBacklog: entries that are in the log and wait until the state machine can apply them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "engine/base/memory_budget.h"
#include "engine/base/slim_deque.h"
#include "engine/seam/store.h"

namespace rubus {

class EntryBacklog {
 public:
  explicit EntryBacklog(MemoryBudget& memory) : charge_(memory, MemoryUse::queues) {}

  bool empty() const { return entries_.empty(); }
  std::uint64_t bytes() const { return charge_.bytes() + pooled_bytes_; }
  const StoredEntry& front() const { return entries_.front(); }
  void push(StoredEntry entry) {
    charge_.add(entry_bytes);
    pooled_bytes_ += entry.bytes.size();
    entries_.push_back(std::move(entry));
  }
  void pop() {
    charge_.set(charge_.bytes() - entry_bytes);
    pooled_bytes_ -= entries_.front().bytes.size();
    entries_.pop_front();
  }

  // On the leader: the highest sequence that an entry has used up on its way through here.
  std::uint64_t last_sequence() const { return last_sequence_; }
  void note_sequence(std::uint64_t sequence) { last_sequence_ = sequence; }

 private:
  static constexpr std::uint64_t entry_bytes = 96;

  SlimDeque<StoredEntry> entries_;
  MemoryCharge charge_;
  std::uint64_t pooled_bytes_ = 0;  // the block pool charges these
  std::uint64_t last_sequence_ = 0;
};

}  // namespace rubus
