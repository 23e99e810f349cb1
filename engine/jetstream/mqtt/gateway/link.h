// Link: the gateway's state of one MQTT connection. It outlives the connection until its commands
// are answered.
//
// A link is local while its gateway is degraded, or has admitted it without the coordinator. It
// then answers QoS 0 publishes and the subscriptions of a clean session itself (ADR 87).
#pragma once

#include "engine/jetstream/mqtt/gateway/queue_receiver.h"
#include "engine/jetstream/mqtt/gateway/retained_fetches.h"

namespace rubus::mqtt_state {

class Link final : public mqtt::SessionLink {
 public:
  Link(GatewayContext& context, ConnectionNumber number, const mqtt::SessionRequest& request,
       mqtt::SessionClient& client);

  void publish(const StateMessage& message, std::uint16_t packet_id);
  void release(std::uint16_t packet_id);
  bool is_congested();
  void subscribe(const StateSubscription& subscription, bool sends_retained);
  void unsubscribe(std::string_view filter);
  bool acknowledge(std::uint16_t packet_id) { return queue_.acknowledge(packet_id); }
  // A PUBREC from before the reconnect must not get a PUBREL: the message is about to be sent
  // again.
  bool received(std::uint16_t packet_id) { return queue_.received(packet_id) || is_persistent_; }
  bool is_delivered_by_state(const PublishCommand& publish) const;
  bool takes_live_copy(const PublishCommand& publish);
  void on_live_retained(std::string_view subject, std::string_view payload);
  void close(mqtt::SessionEnd end, std::optional<std::uint32_t> expiry);

  void on_outcome(const PendingCommand& pending, const Action& action, Outcome& outcome);
  void on_notice(const Notice& notice);
  void on_stored(std::uint64_t number, StateResult result, std::string_view reason);
  void on_new_channel();
  void on_timer();
  void lose(StateResult result, std::string_view reason);
  // Until the coordinator has the connection.
  bool is_connecting() const { return connecting_ != nullptr; }
  bool is_persistent() const { return is_persistent_; }
  bool is_finished() const { return client_ == nullptr && commands_.bytes() == 0 && !owes_will_; }
  mqtt::SessionClient* client() const { return client_; }

  std::uint64_t last_ordered_serial() const { return last_ordered_serial_; }
  bool take_direct_publishes() { return std::exchange(has_published_directly_, false); }
  // Live events are lost: a clean subscriber must start again.
  void on_missed();
  void refresh_retained();

  void on_mode_changed();
  // False if the command needs the coordinator.
  bool answer_early(const PendingCommand& pending, const Action& action);
  void on_local_command(const PendingCommand& pending, const Action& action);
  // Another connection with this client id was admitted without the coordinator.
  void replace(mqtt::SessionEnd end);
  void on_outdated(const Backfill& backfill);

 private:
  struct Connecting {
    Connect request;
    Instant deadline;
    std::optional<Instant> first_retry_at;
    bool is_submitted = false;
  };
  // A PUBACK or PUBREC that waits for a stream, for a slow subscriber, or for an earlier one.
  struct Reply {
    std::uint16_t packet_id = 0;
    std::uint8_t qos = 0;
    StateResult result = StateResult::success;
    std::string reason;
    std::uint64_t bytes = 0;
    Instant due;
    bool awaits_stream = false;
  };

  bool is_local() const { return context_.is_degraded || (is_opened_ && is_connecting()); }
  void submit_for_subscription(const Action& action, std::optional<Verdict> verdict = std::nullopt);
  void update_publishing();
  void set_listening(bool is_listening);
  void open(bool is_present, const std::vector<StateSubscription>& subscriptions);
  void open_locally();
  void publish_will_if_local();
  void submit_release(std::uint16_t packet_id, bool is_silent);
  void wake_at(Instant at);
  void try_connect();
  void on_connected(Outcome& outcome);
  void on_routed(const PendingCommand& pending, const Action& action, Outcome& outcome);
  void send_replies();
  void discharge(std::uint64_t bytes);
  void disconnect_if_due();
  void resume_if_wanted();
  void send_first_reply();

  GatewayContext& context_;
  const ConnectionNumber number_;
  mqtt::SessionClient* client_;  // null after close()
  std::unique_ptr<Connecting> connecting_;
  std::optional<Disconnect> disconnect_;  // not submitted yet
  const std::uint16_t window_;
  const bool is_version_5_;
  const bool has_will_;
  const std::string client_id_;
  std::string will_;  // encoded; empty if it has a delay
  bool owes_will_ = false;
  std::uint64_t published_at_;  // or opened; milliseconds since 1970
  bool is_opened_ = false;
  bool is_listening_ = false;
  bool is_copy_unordered_ = false;  // the last one that takes_live_copy() saw
  // Its last message may still be on the way to a queue's subscriber, so the next may not be
  // direct.
  bool may_overtake_queue_ = false;
  std::uint32_t submitted_publishes_ = 0;
  std::uint32_t local_publishes_ = 0;
  std::uint64_t last_ordered_serial_ = 0;
  bool is_persistent_ = false;
  bool is_paused_ = false;
  bool owes_drained_ = false;
  bool has_stream_gap_ = false;  // a message may be missing, so later ones must not be stored
  Instant wake_at_ = Instant::never();
  LinkCommands commands_{context_, number_};
  MemoryCharge memory_;

  SlimDeque<Reply> replies_;
  std::uint64_t first_reply_ = 0;
  SortedSet<std::uint16_t> incoming_;  // QoS 2 ids of a session that is not persistent

  QueueReceiver queue_{context_, commands_, client_};
  RetainedFetches fetches_{context_.step};
};

}  // namespace rubus::mqtt_state
