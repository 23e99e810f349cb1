// Link: the gateway's state of one MQTT connection. It outlives the connection until its commands
// are answered.
//
// A link is local while its gateway is degraded, or has admitted it without the coordinator. It
// then answers what promises no durability itself (ADR 87 and 112).
#pragma once

#include "engine/jetstream/mqtt/gateway/incoming_ids.h"
#include "engine/jetstream/mqtt/gateway/link_replies.h"
#include "engine/jetstream/mqtt/gateway/link_subscriptions.h"
#include "engine/jetstream/mqtt/gateway/link_will.h"
#include "engine/jetstream/mqtt/gateway/pending_connect.h"
#include "engine/jetstream/mqtt/gateway/queue_receiver.h"

namespace rubus::mqtt_state {

class Link final : public mqtt::SessionLink {
 public:
  Link(GatewayContext& context, ConnectionNumber number, const mqtt::SessionRequest& request,
       mqtt::SessionClient& client);

  void publish(const StateMessage& message, std::uint16_t packet_id);
  void release(std::uint16_t packet_id);
  bool is_congested() {
    owes_drained_ = owes_drained_ || backlog() > commands_.limit(is_local());
    return owes_drained_;
  }
  void subscribe(const StateSubscription& subscription, bool sends_retained) {
    subscriptions_.subscribe(subscription, sends_retained, is_local());
    is_direct_ = is_direct_ && !may_overtake();
    wake_at(subscriptions_.wake_at());
  }
  void unsubscribe(std::string_view filter) { subscriptions_.unsubscribe(filter, is_local()); }
  bool awaits_retained(std::string_view topic) const {
    return !is_local() && subscriptions_.awaits_retained(topic);
  }
  bool acknowledge(std::uint16_t packet_id) { return queue_.acknowledge(packet_id, window_); }
  // A PUBREC from before the reconnect must not get a PUBREL: the message is about to be sent
  // again.
  bool received(std::uint16_t packet_id) { return queue_.received(packet_id) || is_persistent_; }
  bool is_delivered_by_state(const PublishCommand& publish) const {
    return subscriptions_.is_delivered_by_state(publish);
  }
  bool takes_live_copy(const PublishCommand& publish) {
    return subscriptions_.takes_live_copy(publish, number_, is_local());
  }
  void on_live_retained(std::string_view subject, std::string_view payload) {
    subscriptions_.on_live_retained(subject, payload);
  }
  void close(mqtt::SessionEnd end, std::optional<std::uint32_t> expiry, Duration silence);

  void on_outcome(const PendingCommand& pending, const Action& action, Outcome& outcome);
  void on_notice(const Notice& notice);
  void on_stored(StreamWrites::Ticket ticket, StateResult result, std::string_view reason);
  void on_new_channel();
  void on_timer();
  // `has_ended`: the coordinator has ended the connection, as it also has after a takeover.
  void lose(StateResult result, std::string_view reason, bool has_ended = false);
  // Until the coordinator has the connection.
  bool is_connecting() const { return connecting_ != nullptr; }
  // Whether the client waits for what only a server with a leader can give it.
  bool needs_leader() const {
    return is_persistent_ && !context_.may_acknowledge_from_memory() &&
           (subscriptions_.has_queue() || unacknowledged_ > 0);
  }
  bool is_finished() const {
    return client_ == nullptr && commands_.bytes() == 0 && will_.is_settled();
  }
  mqtt::SessionClient* client() const { return client_; }

  LinkCommands& commands() { return commands_; }
  std::uint64_t last_ordered_serial() const { return last_ordered_serial_; }
  bool take_direct_publishes() { return std::exchange(has_published_directly_, false); }
  bool uses_only_queue() const { return is_persistent_ && !subscriptions_.is_listening(); }
  // Live events are lost: a clean subscriber must start again.
  void on_missed();
  void refresh_retained(Refresh scope) {
    if (client_ != nullptr && is_opened_ && !subscriptions_.refresh_retained(scope)) {
      lose(mqtt::StateResult::quota_exceeded, "it cannot be sent the retained messages again");
    }
  }

  void on_mode_changed();
  // False if the command needs the coordinator.
  bool answer_early(const PendingCommand& pending, const Action& action);
  void on_local_command(const PendingCommand& pending, const Action& action);
  // Another connection with this client id was admitted without the coordinator.
  void replace(mqtt::SessionEnd end);
  void on_backfilled(const Backfill& backfill, Verdict verdict);

 private:
  bool is_local() const { return context_.is_degraded || (is_opened_ && is_connecting()); }
  bool acknowledges_from_memory() const {
    return context_.may_acknowledge_from_memory() && is_local() && unacknowledged_ == 0;
  }
  std::uint64_t backlog() const { return commands_.bytes() - replies_.stalled_bytes(); }
  void publish_locally(const StateMessage& message, std::uint16_t packet_id);
  bool may_overtake() const;
  void update_publishing();
  void open(bool is_present, const std::vector<StateSubscription>& subscriptions);
  void open_locally();
  void adopt(bool is_as_guessed, const Outcome& outcome);
  // Or the coordinator would undo a CONNECT that this gateway has answered on its own.
  void confirm_connack() { commands_.push(context_.commands, Resume{0}); }
  void drop_held();
  void settle_will();
  void disconnect_if_due();
  void submit_release(std::uint16_t packet_id, bool is_silent);
  void wake_at(Instant at);
  void try_connect();
  void admit_successor();
  void on_connected(Outcome& outcome);
  void on_routed(const PendingCommand& pending, const Action& action, Outcome& outcome);
  void send_replies();
  void discharge(std::uint64_t bytes);

  GatewayContext& context_;
  const ConnectionNumber number_;
  mqtt::SessionClient* client_;  // null after close()
  LinkCommands commands_{context_, number_};
  LinkWill will_;
  std::unique_ptr<PendingConnect> connecting_;
  const std::uint16_t window_;
  const std::string client_id_;
  bool is_opened_ = false;
  // Its last message may still be on the way to a queue's subscriber, so the next may not be
  // direct.
  bool may_overtake_queue_ = false;
  std::uint32_t submitted_publishes_ = 0;
  std::uint32_t unacknowledged_ = 0;  // those of them whose PUBACK or PUBREC needs an outcome
  std::uint32_t local_publishes_ = 0;
  std::uint64_t last_ordered_serial_ = 0;
  bool is_persistent_ = false;
  bool owes_drained_ = false;
  Instant wake_at_ = Instant::never();
  MemoryCharge memory_;

  LinkReplies replies_;
  IncomingIds incoming_{context_.step.memory};
  QueueReceiver queue_{context_, commands_, client_};
  LinkSubscriptions subscriptions_{context_, commands_, client_};
};

}  // namespace rubus::mqtt_state
