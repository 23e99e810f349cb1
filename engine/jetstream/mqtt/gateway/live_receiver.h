// LiveReceiver: gives the coordinator's live copies to this server's MQTT subscribers, once and in
// order (ADR 86). It also notes the topics whose last retained message came in no certain order.
#pragma once

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/mqtt/gateway/unstored_retained.h"
#include "engine/mqtt_state/protocol.h"

namespace rubus::mqtt_state {

class LiveReceiver {
 public:
  LiveReceiver(JetStreamContext& jetstream, Account& account, GatewayId self)
      : jetstream_(jetstream), account_(account), self_(self) {}

  // `publisher` is null unless that connection is open on this server.
  void on_live(const Live& event, mqtt::SessionClient* publisher, const UnstoredRetained& unstored);
  void on_watermark(const Watermark& watermark);
  // This gateway has delivered its own QoS 0 messages up to this serial without the coordinator.
  void on_answered_early(std::uint64_t serial) { answered_serial_ = serial; }
  // Every stream message below it was stored before now.
  std::uint64_t seen_sequence() const { return seen_sequence_; }

  // Whether the present fan-out is of on_live(), and if so, whether the connection has the message
  // in its queue.
  bool is_delivering() const { return is_delivering_; }
  bool is_queued_for(ConnectionNumber connection) const { return queued_for_.contains(connection); }

  // A subscriber got a retained message that the coordinator has not ordered, or not stored.
  void note_unordered(std::string_view subject);
  // Some server still has retained messages to store.
  void postpone_refresh();
  // When subscribers must get the retained messages again.
  Instant refresh_at() const {
    return unordered_.empty() && !has_overflowed_ ? Instant::never() : refresh_at_;
  }
  // Those of the noted topics that the filter matches. None if there were too many to note.
  std::optional<std::vector<std::string_view>> find_unordered(
      std::string_view filter_subject) const;
  void on_refreshed();

 private:
  bool is_repeated(const LiveMessage& live, const StateMessage& message,
                   const UnstoredRetained& unstored);

  JetStreamContext& jetstream_;
  Account& account_;
  const GatewayId self_;
  std::uint64_t position_ = 0;
  std::uint64_t seen_sequence_ = 0;
  std::uint64_t answered_serial_ = 0;
  SortedMap<GatewayId, std::uint64_t> serials_;  // the highest of each publishing gateway
  bool is_delivering_ = false;
  SortedSet<ConnectionNumber> queued_for_;
  MatchResult subscribers_;           // kept for its buffer
  SortedSet<std::string> unordered_;  // subjects
  std::size_t unordered_bytes_ = 0;
  bool has_overflowed_ = false;
  Instant refresh_at_;
};

}  // namespace rubus::mqtt_state
