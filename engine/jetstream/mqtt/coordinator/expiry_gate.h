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

  // The deadlines up to the result may pass. Times are wall-clock milliseconds.
  std::uint64_t open_until() const;
  // The same for the session of a CONNECT from that gateway.
  std::uint64_t open_at_connect(GatewayId gateway) const;
  // Call after those have passed. Asks the gateways for news if the next one is due too.
  void run();
  // When a deadline that is due can next pass.
  Instant wake_at() const;

 private:
  struct Hold {
    std::uint64_t deadline = 0;
    std::uint64_t probes = 0;   // those while the log could commit
    std::uint64_t durable = 0;  // the log's index at the last one
  };

  // No CONNECT from before the result waits at that gateway, or at any that is reachable.
  std::uint64_t settled_until(GatewayId gateway) const;
  std::uint64_t settled_until() const;
  std::uint64_t reported_until() const;
  bool is_next_deadline_held() const;

  StateLog& log_;
  const Channels& channels_;
  const Instant started_ = log_.context.step.now;
  Instant probe_at_;
  std::optional<Hold> hold_;  // until the gateways have reported beyond its deadline
};

}  // namespace rubus::mqtt_state
