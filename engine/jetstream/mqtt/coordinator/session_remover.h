// SessionRemover: removes sessions that have not expired by their own interval: on request, and
// after `abandoned_session_expiry`. See ADR 92.
#pragma once

#include "engine/jetstream/mqtt/coordinator/lifecycle.h"

namespace rubus::mqtt_state {

class SessionRemover {
 public:
  SessionRemover(StateLog& log, Lifecycle& lifecycle, const Channels& channels)
      : log_(log), lifecycle_(lifecycle), channels_(channels) {}

  // Closes the connection and discards the will. False if there is no such session.
  bool remove(std::string_view client_id);
  // Continues the search for abandoned sessions, as far as one step allows.
  void expire_abandoned();
  Instant wake_at() const;

 private:
  Duration limit() const { return log_.context.step.options->mqtt.abandoned_session_expiry; }

  StateLog& log_;
  Lifecycle& lifecycle_;
  const Channels& channels_;
  Instant searched_at_;     // when the last search ended
  SessionNumber next_ = 0;  // where the current search continues; 0: there is none
};

}  // namespace rubus::mqtt_state
