// FilterTable: finds the stored subscriptions that match a subject, by the rules of MQTT.
#pragma once

#include "engine/mqtt_state/session_changes.h"
#include "engine/routing/service.h"
#include "engine/routing/subject_index.h"

namespace rubus::mqtt_state {

struct Session;

// The NATS patterns that together match what the filter does.
std::vector<std::string> patterns_of(std::string_view subject);

class FilterTable {
 public:
  // In the table for as long as it exists.
  class Entry : public Service {
   public:
    Entry(FilterTable& table, Session& owner, StateSubscription value);
    ~Entry();
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    const RetainedRange& unsent() const { return unsent_; }
    void set_unsent(const RetainedRange& range);

    Session& session;
    const StateSubscription subscription;
    mutable std::uint64_t last_turn = 0;  // in its shared group; not replicated

   private:
    std::uint64_t memory_bytes() const;
    std::uint64_t snapshot_bytes() const {
      return 16 + subscription.filter.size() + subscription.subject.size() +
             (unsent_.empty() ? 0 : 32 + subscription.filter.size());
    }

    FilterTable& table_;
    std::vector<Subscription*> patterns_;
    RetainedRange unsent_;
  };

  explicit FilterTable(std::uint64_t seed) : ordinary_(seed), reserved_(seed) {}

  void match(std::string_view subject, std::vector<const Entry*>& found);
  std::uint64_t memory_bytes() const { return memory_bytes_; }
  std::uint64_t snapshot_bytes() const { return snapshot_bytes_; }

 private:
  SubjectIndex& index_of(std::string_view subject) {
    return mqtt::is_hidden_from_wildcards(subject) ? reserved_ : ordinary_;
  }

  SubjectIndex ordinary_;
  SubjectIndex reserved_;
  MatchResult result_;
  std::uint64_t memory_bytes_ = 0;
  std::uint64_t snapshot_bytes_ = 0;
};

}  // namespace rubus::mqtt_state
