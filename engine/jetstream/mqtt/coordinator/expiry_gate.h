// ExpiryGate: keeps a session's expiry and delayed will from passing a CONNECT that arrived before
// their deadline, but still waits at its gateway. See ADR 112.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/jetstream/mqtt/coordinator/channel.h"

namespace rubus::mqtt_state {

class ExpiryGate {
 public:
  ExpiryGate(StateLog& log, const Channels& channels) : log_(log), channels_(channels) {}

  // Times are wall-clock milliseconds. No CONNECT from before the result waits at that gateway.
  std::uint64_t settled_until(GatewayId gateway) const;
  // The deadlines up to the result may pass.
  std::uint64_t open_until() const;
  // Call after those have passed. Asks the gateways for news if the next one is due too.
  void run();
  // When a deadline that is due can next pass.
  Instant wake_at() const;

 private:
  struct Hold {
    std::uint64_t deadline = 0;
    Instant since;
  };

  std::uint64_t reported_until() const;
  bool is_next_deadline_held() const;

  StateLog& log_;
  const Channels& channels_;
  const Instant started_ = log_.context.step.now;
  Instant probe_at_;
  std::optional<Hold> hold_;  // until the gateways have reported beyond its deadline
};

}  // namespace rubus::mqtt_state
