// Link: the gateway's state of one MQTT connection. It outlives the connection until its commands
// are answered.
#pragma once

#include "engine/jetstream/mqtt/gateway/gateway_context.h"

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
  bool acknowledge(std::uint16_t packet_id);
  bool received(std::uint16_t packet_id);
  bool is_delivered_by_state(const PublishCommand& publish) const;
  void on_live_retained(std::string_view subject, std::string_view payload);
  void close(mqtt::SessionEnd end, std::optional<std::uint32_t> expiry);

  void on_outcome(const PendingCommand& pending, const Action& action, Outcome& outcome);
  void on_notice(const Notice& notice);
  void on_stored(std::uint64_t number, StateResult result, std::string_view reason);
  void on_new_channel();
  void on_timer();
  void lose(StateResult result, std::string_view reason);
  bool is_connecting() const { return connecting_ != nullptr; }
  bool is_finished() const { return client_ == nullptr && pending_bytes_ == 0; }

 private:
  struct Connecting {
    Connect request;
    Instant deadline;
    std::optional<Instant> first_retry_at;
    bool is_submitted = false;
  };
  enum class Flight : std::uint8_t { sent, received, released };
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

  void submit(Action action, std::optional<Verdict> verdict = std::nullopt, bool is_silent = false);
  void submit_release(std::uint16_t packet_id, bool is_silent);
  void wake_at(Instant at);
  void try_connect();
  void on_connected(Outcome& outcome);
  void on_routed(Publish request, MessageOrigin origin, Outcome& outcome, std::uint64_t bytes);
  void send_replies();
  void discharge(std::uint64_t bytes);
  void disconnect_if_due();
  void resume_if_wanted();
  std::optional<std::uint64_t> find_in_flight(std::uint16_t packet_id) const;
  void send_first_reply();
  bool begin_delivery(std::uint64_t position);
  bool is_overtaken(const StateMessage& retained) const;
  void deliver(const Deliver& delivery);
  void send_pubrel(std::uint64_t position);
  void on_fetch_progress(const FetchProgress& progress);

  GatewayContext& context_;
  const ConnectionNumber number_;
  mqtt::SessionClient* client_;  // null after close()
  std::unique_ptr<Connecting> connecting_;
  std::optional<Disconnect> disconnect_;  // not submitted yet
  const std::uint16_t window_;
  const bool is_version_5_;
  const bool has_will_;
  bool is_persistent_ = false;
  bool is_paused_ = false;
  bool owes_drained_ = false;
  bool has_stream_gap_ = false;  // a message may be missing, so later ones must not be stored
  Instant wake_at_ = Instant::never();
  std::uint64_t pending_bytes_ = 0;
  MemoryCharge memory_;

  SlimDeque<Reply> replies_;
  std::uint64_t first_reply_ = 0;
  SortedSet<std::uint16_t> incoming_;  // QoS 2 ids of a session that is not persistent

  std::uint64_t next_position_ = 0;
  SortedMap<std::uint64_t, Flight> in_flight_;  // by position
  std::uint64_t fetches_made_ = 0;
  SlimDeque<FetchRetained> fetches_;
  SortedSet<std::pair<std::uint64_t, std::uint64_t>> fetch_index_;  // hash of the filter, number
  // While fetches are unfinished, by hash of the subject: the last fetch before a live retained
  // message, and the hash of its payload.
  SortedMap<std::uint64_t, std::pair<std::uint64_t, std::uint64_t>> live_retained_;
};

}  // namespace rubus::mqtt_state
