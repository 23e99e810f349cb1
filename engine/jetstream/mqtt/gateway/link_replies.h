// LinkReplies: the PUBACKs and PUBRECs of one connection, in the order of its publishes. A reply
// waits for a stream, for a slow subscriber, or for an earlier reply. QoS 0 messages that follow
// them into a stream get no reply and delay none (ADR 160).
#pragma once

#include <optional>
#include <string>

#include "engine/jetstream/mqtt/gateway/gateway_context.h"

namespace rubus::mqtt_state {

class LinkReplies {
 public:
  struct Reply {
    std::uint16_t packet_id = 0;
    std::uint8_t qos = 0;
    StateResult result = StateResult::success;
    std::string reason = {};
    std::uint64_t bytes = 0;  // charged until it is sent
    Instant due = {};
    bool awaits_stream = false;
  };

  LinkReplies(GatewayContext& context, ConnectionNumber number, mqtt::SessionClient* const& client,
              const mqtt::SessionRequest& request);

  // MQTT 3 has no negative acknowledgement, so a refusal closes the connection.
  bool repeats_refused_messages() const { return !is_version_5_ || client_ == nullptr; }

  void add(Reply reply) { replies_.push_back(std::move(reply)); }
  // The same after `outcome.stream` has stored the message.
  void add_after_store(Reply reply, const StateMessage& message, const Outcome& outcome);
  // False if the connection must close: the outcome is unknown, and an error code would be final.
  bool on_stored(StreamWrites::Ticket ticket, StateResult result, std::string_view reason);
  bool awaits_streams() const { return stream_writes_ > 0 && !is_abandoned_; }
  // Call when the session opens: the client's previous connection may still have stream writes.
  void note_predecessor() { has_predecessor_ = context_.stream_writers.contains(client_hash_); }
  // True if QoS 0 messages must pass stream_to_follow().
  bool may_overtake_streams() const {
    return stream_writes_ > 0 ||
           (has_predecessor_ && context_.stream_writers.contains(client_hash_));
  }
  // The bytes of QoS 0 messages for a stream that does not answer. They must not stop the reading.
  std::uint64_t stalled_bytes() const { return is_stalled() ? qos_0_bytes_ : 0; }
  // The stream in which this QoS 0 message would overtake earlier ones; empty if there is none.
  std::string_view stream_to_follow(const StateMessage& message) const;
  // For a successor: messages that are unanswered at that time are not sent to a stream again.
  void abandon_streams_at(Instant at);
  bool has_waiting_successor() const { return abandon_at_ != Instant::never(); }

  // Returns the bytes of the replies that it has sent.
  std::uint64_t send_due();
  Instant wake_at() const;
  // No PUBREL follows a refused QoS 2 message, and the client may reuse its packet id at once on
  // any server. The reply therefore waits until the caller has released that id. It releases all
  // due ones together, or later messages would be accepted long before their refusals are sent.
  std::optional<std::uint16_t> take_id_to_release();
  std::uint64_t on_released();

 private:
  void write(const StateMessage& message, const Outcome& outcome, StreamWrites::Ticket ticket);
  bool is_stalled() const { return qos_0_bytes_ > 0 && context_.step.now >= stalls_at_; }
  bool is_due(const Reply& reply) const;
  bool must_release(const Reply& reply) const;
  std::uint64_t send_first();

  GatewayContext& context_;
  const ConnectionNumber number_;
  mqtt::SessionClient* const& client_;
  const std::uint64_t client_hash_;
  SlimDeque<Reply> replies_;
  std::uint64_t first_ = 0;            // the number of the first reply
  std::uint64_t next_to_release_ = 0;  // take_id_to_release() has seen the replies before this
  Instant abandon_at_ = Instant::never();
  Instant stalls_at_;
  std::uint64_t qos_0_bytes_ = 0;
  std::uint32_t stream_writes_ = 0;
  const bool is_version_5_;
  bool has_stream_gap_ = false;  // a message may be missing, so later ones must not be stored
  bool is_abandoned_ = false;
  bool has_predecessor_ = false;
};

}  // namespace rubus::mqtt_state
