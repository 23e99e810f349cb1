// LinkCommands: queues the commands of one connection, and charges them until they are answered.
#pragma once

#include <algorithm>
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

  // After the refusal of a message that the client will send again. refuse_if_later() then gives
  // the same verdict to its QoS 1 and 2 messages, which would overtake that one.
  void on_refused(Verdict verdict) { refusal_ = verdict; }
  void refuse_if_later(PendingCommand& unsent) const;
  // Rewrites a publish for a cluster below feature::ordered_mqtt. Not at submission, because a
  // server that starts during an outage accepts messages before it knows the level.
  void make_unordered(PendingCommand& unsent);

  // The connection has failed or was replaced. If that shows right after a pause, its client has
  // left during the pause, and its retained QoS 0 messages date from the start of it (ADR 111).
  void on_abandoned();
  // For a retained message that was read at that time.
  Instant date_of(Instant read_at) const {
    return abandoned_at_.has_value() ? std::min(read_at, *abandoned_at_) : read_at;
  }
  void backdate(PendingCommand& unsent);

  // submit() holds commands back until the coordinator knows the connection.
  void hold() { held_ = std::make_unique<std::deque<PendingCommand>>(); }
  bool is_holding() const { return held_ != nullptr; }
  void release_held();
  void drop_held();

 private:
  void note_retained(bool may_backdate);
  void rewrite(PendingCommand& unsent, Action action);

  GatewayContext& context_;
  const ConnectionNumber number_;
  std::uint64_t bytes_ = 0;
  std::optional<Verdict> refusal_;
  // Of the CONNECT or the last retained message that keeps its date. No later one may precede it.
  Instant dated_at_ = context_.step.now;
  std::optional<Instant> abandoned_at_;
  std::unique_ptr<std::deque<PendingCommand>> held_;
};

}  // namespace rubus::mqtt_state
