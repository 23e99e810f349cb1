// LinkWill: the will of one connection, and the Disconnect that decides its fate (ADR 111).
//
//   open ─close()─▶ awaiting the client's return ─▶ due ─▶ settled
//
// A will counts as published when its client was last known to be alive. It follows that client's
// messages, and replaces no later message of another connection.
#pragma once

#include <optional>
#include <string>

#include "engine/jetstream/mqtt/gateway/link_commands.h"

namespace rubus::mqtt_state {

class LinkWill {
 public:
  struct Closure {
    mqtt::SessionEnd end = mqtt::SessionEnd::discard_will;
    std::optional<std::uint32_t> expiry;
    Duration silence;
    bool is_opened = false;      // the client has its CONNACK
    bool is_submitted = false;   // the coordinator may know the connection
    bool is_registered = false;  // it does
  };

  LinkWill(GatewayContext& context, LinkCommands& commands, ConnectionNumber number,
           const mqtt::SessionRequest& request);
  LinkWill(const LinkWill&) = delete;
  LinkWill& operator=(const LinkWill&) = delete;

  const std::string& encoded() const { return encoded_; }  // empty: there is none
  // After that end, and its delay if it has one.
  bool is_owed(mqtt::SessionEnd end) const {
    return !encoded_.empty() && end != mqtt::SessionEnd::discard_will;
  }
  bool is_for(std::string_view subject) const { return will_.retain && will_.subject == subject; }
  void on_publish(const StateMessage& message) {
    if (message.retain && is_for(message.subject)) {
      status_at_ = context_.step.now;
    }
  }
  // The coordinator has decided on the client's own retained message for that subject. Call
  // take_watermark() after the frame, which ends with the watermark behind that message.
  void on_status_stored() { awaits_watermark_ = true; }
  void take_watermark();

  void close(const Closure& closure);
  bool awaits_return() const { return context_.step.now < due_at_; }
  Instant due_at() const { return due_at_; }
  void discard();
  // Subscribers get no copy from this gateway.
  void leave_to_coordinator() { owes_copy_ = false; }
  void disconnect_if_discarded();
  // Call only when the coordinator, or this gateway, has sent out the client's last message.
  void disconnect_if_due();
  void publish_if_due();
  bool is_settled() const {
    return !awaits_return() && !owes_copy_ && !owes_date_ && !disconnect_.has_value();
  }

 private:
  Duration unnoticed_for() const;
  bool is_overtaken() const;

  GatewayContext& context_;
  LinkCommands& commands_;
  const ConnectionNumber number_;
  const std::string encoded_;
  StateMessage will_;  // points into encoded_
  const bool has_delay_;
  bool awaits_watermark_ = false;
  bool is_registered_ = false;
  bool owes_copy_ = false;  // for live subscribers, if the coordinator cannot send it
  bool owes_date_ = false;
  bool is_postponed_ = false;
  std::uint64_t seen_sequence_ = 0;  // the client's own status lies below it
  GatewayTime time_ = 0;
  Instant status_at_ = context_.step.now;  // of the CONNECT, or the client's own last status
  Instant due_at_;
  std::optional<Disconnect> disconnect_;  // not submitted yet
};

}  // namespace rubus::mqtt_state
