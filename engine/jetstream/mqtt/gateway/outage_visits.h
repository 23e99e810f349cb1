// OutageVisits: the persistent clients that came and went during an outage, until the coordinator
// knows of them. Their sessions must not expire as if they had stayed away (ADR 112).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "engine/base/sorted.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/step_context.h"

namespace rubus::mqtt_state {

class OutageVisits {
 public:
  using Table = SortedMap<std::string, Visit>;

  explicit OutageVisits(StepContext& step) : memory_(step.memory, MemoryUse::queues) {}

  // Joins the client's earlier visit. It is dropped if the table would exceed `bytes_max`.
  void add(const Visit& visit, Instant arrived_at, std::uint64_t bytes_max) {
    if (const auto earlier = unsent_.find(visit.client_id); earlier != unsent_.end()) {
      earlier->second.keeps_will = earlier->second.keeps_will && visit.keeps_will;
      earlier->second.left_at = visit.left_at;
    } else if (memory_.bytes() + bytes_of(visit) <= bytes_max) {
      memory_.add(bytes_of(visit));
      since_ = std::min(since_, arrived_at);
      unsent_.emplace(visit.client_id, visit);
    }
  }
  // Each needs a call of on_settled().
  Table take() {
    unsettled_ += unsent_.size();
    return std::exchange(unsent_, {});
  }
  void on_settled(const Visit& visit) {
    --unsettled_;
    memory_.set(memory_.bytes() - bytes_of(visit));
    since_ = unsent_.empty() && unsettled_ == 0 ? Instant::never() : since_;
  }
  // When the first of these clients arrived.
  Instant since() const { return since_; }

 private:
  static std::uint64_t bytes_of(const Visit& visit) { return 256 + 2 * visit.client_id.size(); }

  Table unsent_;
  std::uint64_t unsettled_ = 0;
  Instant since_ = Instant::never();
  MemoryCharge memory_;
};

}  // namespace rubus::mqtt_state
