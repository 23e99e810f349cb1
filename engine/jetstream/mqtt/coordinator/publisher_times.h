// PublisherTimes: when the most recent clean clients last published, for one term. A clean session
// ends with its connection, so only this shows that a client has left a connection of an outage.
#pragma once

#include "engine/jetstream/mqtt/coordinator/recent_notes.h"
#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class PublisherTimes {
 public:
  explicit PublisherTimes(StateLog& log) : notes_(log.context.step) {}

  void note(const Session& session, Instant at) {
    notes_.set(session.client_id, {session.gateway, at});
  }

  // Whether the session's client has published through another gateway after `at`.
  bool has_moved_since(const Session& session, Instant at) const {
    const Note* const last = notes_.find(session.client_id);
    return last != nullptr && last->gateway != session.gateway && last->at > at + clock_error;
  }

 private:
  static constexpr Duration clock_error = milliseconds(250);

  struct Note {
    GatewayId gateway = 0;
    Instant at;
  };

  RecentNotes<Note, 1024> notes_;  // by client ID
};

}  // namespace rubus::mqtt_state
