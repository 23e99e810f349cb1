// DisplacedMessages: the unread messages that a leader has removed for newer ones, until those
// commit. They are still part of the committed stream, so consumers deliver them. See ADR 173.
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
  // Call before the payload is released. `successor` never decreases.
  void add(std::uint64_t sequence, std::uint64_t successor);
  void on_commit(std::uint64_t committed);

 private:
  struct Entry {
    std::uint64_t sequence = 0;
    std::uint64_t successor = 0;
  };

  SlimDeque<Entry> entries_;
  ReadPin pin_;
  MemoryCharge memory_;
};

}  // namespace rubus
