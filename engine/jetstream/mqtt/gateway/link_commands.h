// LinkCommands: queues the commands of one connection, and charges them until they are answered.
#pragma once

#include <memory>

#include "engine/jetstream/mqtt/gateway/gateway_context.h"

namespace rubus::mqtt_state {

class LinkCommands {
 public:
  static constexpr std::uint64_t bytes_max = std::uint64_t{256} << 10U;

  LinkCommands(GatewayContext& context, ConnectionNumber number)
      : context_(context), number_(number) {}

  PendingCommand& push(std::deque<PendingCommand>& queue, Action action);
  // For the coordinator.
  PendingCommand& submit(Action action, std::optional<Verdict> verdict = std::nullopt);
  void discharge(std::uint64_t answered_bytes);
  std::uint64_t bytes() const { return bytes_; }
  // Above this the connection must stop reading.
  std::uint64_t limit(bool is_local) const;

  // submit() holds commands back until the coordinator knows the connection.
  void hold() { held_ = std::make_unique<std::deque<PendingCommand>>(); }
  void release_held();
  void drop_held();

 private:
  GatewayContext& context_;
  const ConnectionNumber number_;
  std::uint64_t bytes_ = 0;
  std::unique_ptr<std::deque<PendingCommand>> held_;
};

}  // namespace rubus::mqtt_state
