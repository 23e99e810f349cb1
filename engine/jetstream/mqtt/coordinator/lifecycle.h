// Lifecycle: connects, takes over, disconnects and expires sessions, and publishes their wills.
#pragma once

#include "engine/jetstream/mqtt/coordinator/router.h"

namespace rubus::mqtt_state {

class Lifecycle {
 public:
  Lifecycle(StateLog& log, Feeds& feeds, Router& router, const Channels& channels);

  Verdict connect(GatewayId gateway, ConnectionNumber connection, const Connect& request);
  Verdict adopt(GatewayId gateway, ConnectionNumber connection, const Connect& request);
  // May remove the session. `will_time` is as in Router::Source.
  void disconnect(Session& session, const Disconnect& request, std::uint64_t will_time = 0);
  // Fires the wills and ends the sessions that are due, as far as one step allows.
  void expire();
  // Gives committed wills to live subscribers. Call between entries.
  void publish_wills();
  Instant wake_at() const;

 private:
  bool evict(const Session& session, GatewayId successor, Duration waited);
  void settle(Session& session, std::uint64_t will_time = 0);
  void fire_will(Session& session, std::uint64_t will_time = 0);

  StateLog& log_;
  Feeds& feeds_;
  Router& router_;
  const Channels& channels_;
  SlimDeque<Barrier> will_barriers_;  // for the first of SessionTable::fired_wills()
  // Wills that an earlier leader fired, and may have published.
  std::size_t inherited_wills_;
};

}  // namespace rubus::mqtt_state
