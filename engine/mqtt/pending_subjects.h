// PendingSubjects: the subjects of a connection's messages that may not have been routed yet. A
// change of subscriptions must not overtake a message that it matches.
#pragma once

#include <string>
#include <string_view>

#include "engine/base/memory_budget.h"
#include "engine/mqtt/packet_decoder.h"

namespace rubus::mqtt {

class PendingSubjects {
 public:
  explicit PendingSubjects(MemoryBudget& budget) : memory_(budget, MemoryUse::queues) {}

  void add(std::string_view subject);
  // Once all messages have been routed.
  void clear();
  // For a SUBSCRIBE or UNSUBSCRIBE. Also true if there are too many to compare.
  bool may_match(const Packet& packet, Version version) const;

 private:
  bool matches(std::string_view pattern) const;

  std::string subjects_;  // each ends with a space
  bool is_incomplete_ = false;
  MemoryCharge memory_;
};

}  // namespace rubus::mqtt
