// The changes of a SessionTable. A log entry and a checkpoint are both sequences of them.
// They record decisions: applying one depends on no limit, clock or subscription match.
#pragma once

#include "engine/mqtt_state/protocol.h"

namespace rubus::mqtt_state {

using SessionNumber = std::uint64_t;

enum class Stage : std::uint8_t { queued, received, finished };

// A reference from the queue of a session to a message in the stream.
struct QueueItem {
  std::uint64_t sequence = 0;
  std::uint32_t size = 0;
  std::uint32_t expires_at = 0;  // seconds since 1970; 0: never
  std::uint32_t identifier = 0;  // of the first matching subscription that has one; see Deliver
  std::uint8_t qos = 0;
  bool retain = false;
  Stage stage = Stage::queued;
  static auto fields(auto& v) {
    return std::tie(v.sequence, v.size, v.expires_at, v.identifier, v.qos, v.retain, v.stage);
  }
};

struct SessionCreated {
  SessionNumber session = 0;
  std::string_view client_id;
  bool is_persistent = false;
  std::uint64_t first_position = 0;
  static auto fields(auto& v) {
    return std::tie(v.session, v.client_id, v.is_persistent, v.first_position);
  }
};
struct SessionConnected {
  GatewayId gateway = 0;  // 0 for a session without a connection
  ConnectionNumber connection = 0;
  std::uint64_t index = 0;
  std::uint32_t expiry = 0;
  std::string_view will;
  std::uint32_t will_delay = 0;
  static auto fields(auto& v) {
    return std::tie(v.gateway, v.connection, v.index, v.expiry, v.will, v.will_delay);
  }
};
struct SessionDisconnected {
  std::uint64_t time = 0;  // milliseconds since 1970
  std::uint32_t expiry = 0;
  std::uint64_t sent = 0;
  static auto fields(auto& v) { return std::tie(v.time, v.expiry, v.sent); }
};
struct SessionRemoved {};
struct WillCleared {};

// The will is dropped if its topic gets a retained message with this sequence or a later one.
struct WillDated {
  std::uint64_t sequence = 0;
  static auto fields(auto& v) { return std::tie(v.sequence); }
};
struct Enqueued {
  QueueItem item;
  std::vector<std::uint32_t> more_identifiers;
  static auto fields(auto& v) { return std::tie(v.item, v.more_identifiers); }
};
// Removes an item that was never sent. Each later item takes the position before its own.
struct Discarded {
  std::uint64_t position = 0;
  static auto fields(auto& v) { return std::tie(v.position); }
};
// Commits before any item at or past the previous limit is sent.
struct SendLimitRaised {
  std::uint64_t position = 0;
  static auto fields(auto& v) { return std::tie(v.position); }
};
struct IncomingRecorded {
  std::uint16_t packet_id = 0;
  std::uint64_t token = 0;
  static auto fields(auto& v) { return std::tie(v.packet_id, v.token); }
};
// The retained messages that a subscription has yet to get (ADR 170).
struct RetainedRange {
  std::uint64_t from = 0;  // sequence
  std::uint64_t end = 0;
  std::uint64_t connect_index = 0;  // of the connection that subscribed
  bool empty() const { return from >= end; }
  static auto fields(auto& v) { return std::tie(v.from, v.end, v.connect_index); }
};
struct RetainedUnsent {
  std::string_view filter;
  RetainedRange range;
  static auto fields(auto& v) { return std::tie(v.filter, v.range); }
};
struct SessionChanged {
  SessionNumber session = 0;
  std::variant<SessionConnected, SessionDisconnected, SessionRemoved, WillCleared, Subscribe,
               Unsubscribe, Enqueued, Acknowledge, IncomingRecorded, Release, Discarded,
               SendLimitRaised, WillDated, RetainedUnsent>
      change;
  static auto fields(auto& v) { return std::tie(v.session, v.change); }
};

struct BatchApplied {
  GatewayId gateway = 0;
  std::uint64_t batch = 0;
  std::vector<Verdict> verdicts;
  static auto fields(auto& v) { return std::tie(v.gateway, v.batch, v.verdicts); }
};
struct GatewayRemoved {
  GatewayId gateway = 0;
  static auto fields(auto& v) { return std::tie(v.gateway); }
};
// The will is queued and retained. Live subscribers get it after the commit.
struct WillFired {
  std::string client_id;
  std::string message;
  bool is_routed = false;
  static auto fields(auto& v) { return std::tie(v.client_id, v.message, v.is_routed); }
};
// For the oldest fired will.
struct WillPublished {};
// Every gateway has received the LiveMessages up to this position, or is marked as lagging.
struct LiveSettled {
  std::uint64_t position = 0;
  static auto fields(auto& v) { return std::tie(v.position); }
};
// While it is set, publishers are acknowledged although this gateway may lack their messages.
struct GatewayLagging {
  GatewayId gateway = 0;
  bool is_lagging = false;
  static auto fields(auto& v) { return std::tie(v.gateway, v.is_lagging); }
};

// The gateway was alive when the stream's messages below this sequence had been stored.
struct GatewayHeard {
  GatewayId gateway = 0;
  std::uint64_t sequence = 0;
  static auto fields(auto& v) { return std::tie(v.gateway, v.sequence); }
};

using Change = std::variant<SessionCreated, SessionChanged, BatchApplied, GatewayRemoved, WillFired,
                            WillPublished, LiveMessage, LiveSettled, GatewayLagging, GatewayHeard>;

}  // namespace rubus::mqtt_state
