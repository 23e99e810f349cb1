// DisplacedMessages: the unread messages that a leader has replaced or deleted, until that
// commits. They are still part of the committed stream, so consumers deliver them. See ADR 173.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "engine/base/memory_budget.h"
#include "engine/base/slim_deque.h"
#include "engine/jetstream/host/state/read_pins.h"

namespace rubus {

class DisplacedMessages {
 public:
  DisplacedMessages(MemoryBudget& budget, std::weak_ptr<ReadPins> pins)
      : pin_(std::move(pins)), memory_(budget, MemoryUse::queues) {}

  const SequenceSet& sequences() const { return pin_.sequences(); }
  // True until the deletions that did not fit the list have committed.
  bool has_unlisted_deletions() const { return unlisted_index_ != 0; }
  bool empty() const { return entries_.empty() && !has_unlisted_deletions(); }
  // Call before the payload is released. The removal is committed once both the message `successor`
  // and the log entry `index` are. Removals commit in the order of the calls.
  void add(std::uint64_t sequence, std::uint64_t successor, std::uint64_t index);
  void on_commit(std::uint64_t committed, std::uint64_t index);

 private:
  struct Entry {
    std::uint64_t sequence = 0;
    std::uint64_t successor = 0;
    std::uint64_t index = 0;
  };

  SlimDeque<Entry> entries_;
  std::uint64_t unlisted_index_ = 0;
  ReadPin pin_;
  MemoryCharge memory_;
};

}  // namespace rubus
