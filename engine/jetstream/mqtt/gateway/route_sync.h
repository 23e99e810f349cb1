// RouteSync: waits until the other servers have processed what this one has sent on its routes:
// subscriptions, and messages that were published directly (ADR 86).
//
// One round is in progress at a time. A server that misses a round is not waited for again until
// it has answered.
#pragma once

#include "engine/jetstream/mqtt/bus.h"

namespace rubus::mqtt_state {

class RouteSync {
 public:
  RouteSync(StepContext& step, Bus& bus, GatewayId self)
      : step_(step), bus_(bus), address_(bus.all_gateways_address()), self_(self) {}

  // Returns the round that covers everything sent so far.
  std::uint64_t request();
  bool has_passed(std::uint64_t round) const { return round <= passed_; }

  void on_message(const SyncRound& message);
  void run();
  Instant wake_at() const;

 private:
  bool is_answered() const;

  StepContext& step_;
  Bus& bus_;
  const std::string address_;
  const GatewayId self_;
  // passed_ <= started_ <= requested_
  std::uint64_t passed_ = 0;
  std::uint64_t started_ = 0;
  std::uint64_t requested_ = 0;
  Instant deadline_;
  std::size_t routes_ = 0;  // when the round started
  std::size_t answers_ = 0;
  std::size_t silent_ = 0;  // servers that missed a round
};

}  // namespace rubus::mqtt_state
