// RetainedTimes: decides between a stored retained message and one that arrives after an outage.
// The later publish wins (ADR 87).
//
// The stream records when a message was stored. This remembers, for one term, the publish times
// that differ from that, and those of deletions.
#pragma once

#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class RetainedTimes {
 public:
  explicit RetainedTimes(StateLog& log) : log_(log) {}

  // After the topic's retained message was replaced or deleted. `time` is 0 for the present.
  void note(std::string_view subject, std::uint64_t time);
  bool is_outdated(std::string_view subject, const Backfill& backfill) const;

 private:
  StateLog& log_;
  // By hash of the subject. When `recent_` is full, it replaces `older_`.
  SortedMap<std::uint64_t, std::uint64_t> recent_;
  SortedMap<std::uint64_t, std::uint64_t> older_;
  MemoryCharge memory_{log_.context.step.memory, MemoryUse::queues};
};

}  // namespace rubus::mqtt_state
