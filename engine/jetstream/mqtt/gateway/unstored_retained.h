// UnstoredRetained: the last retained message of each topic that this server's clients published
// while it could not be stored. It stays in memory until the coordinator has decided (ADR 87).
#pragma once

#include <functional>

#include "engine/base/sorted.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/step_context.h"

namespace rubus::mqtt_state {

class UnstoredRetained {
 public:
  struct Entry {
    Backfill backfill;
    ConnectionNumber publisher = 0;
    bool is_submitted = false;  // by another command, so it is only for new subscriptions
  };

  explicit UnstoredRetained(StepContext& step) : step_(step) {}

  std::size_t size() const { return entries_.size(); }
  // False if the table is full. The topic's earlier message is dropped in either case.
  bool put(std::string_view subject, Entry entry);
  const Entry* find(std::string_view subject) const {
    const auto found = entries_.find(subject);
    return found == entries_.end() ? nullptr : &found->second;
  }
  // True if a client has published on the topic during an outage. That message follows any at
  // QoS 0 that was submitted, because such a submission erases it.
  bool has_published(std::string_view subject) const {
    const Entry* const entry = find(subject);
    return entry != nullptr && entry->publisher != 0;
  }
  void erase(std::string_view subject);
  void clear();
  // Visits the messages that a new subscription gets.
  void match(std::string_view filter_subject, GatewayTime now,
             const std::function<void(const StateMessage&)>& visit) const;

  // The next commands to send, in turn over all topics. None until these have their outcomes.
  std::vector<Command> take_backfills();
  void on_outcome(const Backfill& backfill, Verdict verdict);
  bool has_due_backfills() const { return !entries_.empty() && retry_at_ <= step_.now; }
  Instant backfill_at() const {
    return entries_.empty() || in_flight_ > 0 ? Instant::never() : retry_at_;
  }

 private:
  StepContext& step_;
  SortedMap<std::string, Entry> entries_;
  std::string last_sent_;
  std::size_t in_flight_ = 0;
  Instant retry_at_;
  MemoryCharge memory_{step_.memory, MemoryUse::queues};
};

}  // namespace rubus::mqtt_state
