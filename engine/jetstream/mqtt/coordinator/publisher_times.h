// PublisherTimes: when the most recent clean clients last published, for one term. A clean session
// ends with its connection, so only this shows that a client has left a connection of an outage.
#pragma once

#include <utility>

#include "engine/base/checksum.h"
#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class PublisherTimes {
 public:
  explicit PublisherTimes(StateLog& log) : log_(log) {}

  void note(const Session& session, Instant at) {
    if (recent_.size() == recent_max) {
      older_ = std::exchange(recent_, {});
    }
    recent_[key_of(session)] = {session.gateway, at};
    memory_.set((recent_.size() + older_.size()) * entry_bytes);
  }

  // Whether the session's client has published through another gateway after `at`.
  bool has_moved_since(const Session& session, Instant at) const {
    for (const auto* const notes : {&recent_, &older_}) {
      if (const auto found = notes->find(key_of(session)); found != notes->end()) {
        return found->second.gateway != session.gateway && found->second.at > at + clock_error;
      }
    }
    return false;
  }

 private:
  static constexpr std::size_t recent_max = 1024;
  static constexpr std::uint64_t entry_bytes = 40;
  static constexpr Duration clock_error = milliseconds(250);

  struct Note {
    GatewayId gateway = 0;
    Instant at;
  };

  std::uint64_t key_of(const Session& session) const {
    return hash_of(session.client_id, log_.context.step.table_seed);
  }

  StateLog& log_;
  // When `recent_` is full, it replaces `older_`.
  SortedMap<std::uint64_t, Note> recent_;
  SortedMap<std::uint64_t, Note> older_;
  MemoryCharge memory_{log_.context.step.memory, MemoryUse::queues};
};

}  // namespace rubus::mqtt_state
