// What gateways, coordinators and stream leaders send each other (ADR 58). Feature level 3,
// level 4 for what ADR 86 and 87 add, and level 5 for ADR 111.
#pragma once

#include "engine/mqtt_state/codec.h"

namespace rubus::mqtt_state {

inline constexpr std::string_view state_stream_name = "$MQTT_state";
// After this long without contact, both sides consider a gateway's connections lost.
inline constexpr std::int64_t gateway_timeout_seconds = 10;
inline constexpr std::uint64_t packet_ids = 0xFFFF;
inline constexpr std::size_t batch_commands_max = 2048;

// The upper half identifies the server, the lower half its process. Never 0.
using GatewayId = std::uint64_t;
// Milliseconds on a gateway's clock, which starts at the time of day and is never set. 0: unknown.
using GatewayTime = std::uint64_t;
// Unique within a gateway. Never 0.
using ConnectionNumber = std::uint64_t;

// Every replica derives the same packet id from a queue position, so sending needs no log entry.
constexpr std::uint16_t packet_id_of(std::uint64_t position) {
  return static_cast<std::uint16_t>(position % packet_ids + 1);
}

// ---- commands, from a gateway -------------------------------------------------------------------

struct Connect {
  std::string client_id;
  bool clean_start = false;
  std::uint32_t expiry = 0;
  std::string will;  // an encoded StateMessage, or empty
  std::uint32_t will_delay = 0;
  std::uint64_t seen_index = 0;           // the client was still waiting after this entry committed
  std::uint32_t waited_milliseconds = 0;  // since the first request to retry
  static auto fields(auto& v) {
    return std::tie(v.client_id, v.clean_start, v.expiry, v.will, v.will_delay, v.seen_index,
                    v.waited_milliseconds);
  }
};
struct Disconnect {
  bool keeps_will = false;
  std::optional<std::uint32_t> expiry;
  static auto fields(auto& v) { return std::tie(v.keeps_will, v.expiry); }
};
// The token of a retained QoS 0 message that its client left in a paused server (ADR 111).
inline constexpr std::uint64_t abandoned_token = 1;
struct Publish {
  StateMessage message;
  std::uint16_t packet_id = 0;
  std::uint64_t token = 0;  // identifies a QoS 2 message
  static auto fields(auto& v) { return std::tie(v.message, v.packet_id, v.token); }
};
struct Release {
  std::uint16_t packet_id = 0;
  static auto fields(auto& v) { return std::tie(v.packet_id); }
};
struct Subscribe {
  StateSubscription subscription;
  static auto fields(auto& v) { return std::tie(v.subscription); }
};
struct Unsubscribe {
  std::string_view filter;
  static auto fields(auto& v) { return std::tie(v.filter); }
};
struct Acknowledge {
  std::uint64_t position = 0;
  bool is_final = true;  // false: PUBREC
  static auto fields(auto& v) { return std::tie(v.position, v.is_final); }
};
// Starts deliveries on this channel, or continues them after Paused.
struct Resume {
  std::uint16_t window = 0;
  static auto fields(auto& v) { return std::tie(v.window); }
};
struct FetchRetained {
  std::uint64_t number = 0;  // ascending within a connection
  StateSubscription subscription;
  std::uint64_t from = 0;  // sequence
  std::uint64_t memory_bytes() const {
    return 128 + subscription.filter.size() + subscription.subject.size();
  }
  static auto fields(auto& v) { return std::tie(v.number, v.subscription, v.from); }
};

// A publish whose live copies for MQTT subscribers the coordinator sends.
struct OrderedPublish {
  Publish publish;
  std::uint64_t serial = 0;  // ascending within a gateway
  GatewayTime time = 0;      // when the client sent it
  OriginKind origin = OriginKind::request;
  bool is_reply_restricted = true;
  static auto fields(auto& v) {
    return std::tie(v.publish, v.serial, v.time, v.origin, v.is_reply_restricted);
  }
};
struct TimedDisconnect {
  Disconnect disconnect;
  GatewayTime will_time = 0;  // when the client was last known to be alive
  static auto fields(auto& v) { return std::tie(v.disconnect, v.will_time); }
};
// For a connection that its gateway admitted during an outage. It never displaces a later one.
struct Adopt {
  Connect connect;
  static auto fields(auto& v) { return std::tie(v.connect); }
};
// A retained message that could not be stored when it was published. It needs no session.
struct Backfill {
  std::string message;  // an encoded StateMessage
  GatewayTime time = 0;
  std::uint64_t seen_sequence = 0;  // stream messages below it were stored before this one was sent
  static auto fields(auto& v) { return std::tie(v.message, v.time, v.seen_sequence); }
};
// Without this command a channel gets every Live event.
struct Listen {
  bool wants_all = true;  // false: its subscribers get QoS 1 and 2 messages from their queues
  static auto fields(auto& v) { return std::tie(v.wants_all); }
};

// The connection has ended. Its will must not replace a message retained after `time` (ADR 111).
struct DateWill {
  GatewayTime time = 0;
  std::uint64_t seen_sequence = 0;  // the client's own retained messages lie below it
  static auto fields(auto& v) { return std::tie(v.time, v.seen_sequence); }
};

// A client has resumed its session during an outage and left again. It needs no session (ADR 112).
struct Visit {
  std::string client_id;
  std::uint64_t seen_index = 0;  // as in Connect
  GatewayTime left_at = 0;
  bool keeps_will = false;  // it left without a DISCONNECT, and had a will
  static auto fields(auto& v) {
    return std::tie(v.client_id, v.seen_index, v.left_at, v.keeps_will);
  }
};

using Action = std::variant<Connect, Disconnect, Publish, Release, Subscribe, Unsubscribe,
                            Acknowledge, Resume, FetchRetained, OrderedPublish, TimedDisconnect,
                            Adopt, Backfill, Listen, DateWill, Visit>;

// Null unless the action is a Publish or an OrderedPublish.
inline const Publish* publish_of(const Action& action) {
  const auto* const ordered = std::get_if<OrderedPublish>(&action);
  return ordered == nullptr ? std::get_if<Publish>(&action) : &ordered->publish;
}

struct Command {
  ConnectionNumber connection = 0;
  Action action;
  static auto fields(auto& v) { return std::tie(v.connection, v.action); }
};

// The result of a command. Stored in the log.
enum class Verdict : std::uint8_t {
  done,
  session_present,
  retry,          // of a Connect
  superseded,     // the connection no longer owns a session
  routed,         // the coordinator delivers the message to some subscribers
  routed_slowly,  // and one of them is falling behind
  duplicate,
  unknown_packet_id,
  invalid,
  no_memory,
  no_storage,
  too_many_retained,
  too_many_fetches,
  queue_full,
  outdated,  // of a Backfill, an Adopt, or a retained QoS 0 message that was skipped
  unheard,   // done, and no gateway has subscribers for a Live event
};

// ---- events, from a coordinator -----------------------------------------------------------------

// The first event of a channel.
struct Welcome {};
// For the oldest command of the batch. One frame has all outcomes of a batch, and its BatchEnded.
struct Outcome {
  Verdict verdict = Verdict::done;
  std::string_view stream;           // the user stream that takes the message
  std::uint64_t metadata_index = 0;  // at which that stream exists
  // At QoS 2, that of the first attempt. For a retained QoS 0 message that subscribers received but
  // the stream refused, the `seen_sequence` of its Backfill.
  std::uint64_t token = 0;
  bool is_persistent = false;
  std::vector<StateSubscription> subscriptions;
  static auto fields(auto& v) {
    return std::tie(v.verdict, v.stream, v.metadata_index, v.token, v.is_persistent,
                    v.subscriptions);
  }
};
// Commands without an outcome were not executed, and start the next batch.
struct BatchEnded {};
// Set in the first subscription identifier, or in a 0, of a copy that is not for a shared filter.
inline constexpr std::uint32_t plain_copy_flag = 1U << 28U;
struct Deliver {
  StateMessage message;
  std::vector<std::uint32_t> identifiers;
  std::optional<std::uint64_t> position;  // in the queue of a persistent session
  bool is_duplicate = false;
  static auto fields(auto& v) {
    return std::tie(v.message, v.identifiers, v.position, v.is_duplicate);
  }
};
struct SendPubrel {
  std::uint64_t position = 0;
  static auto fields(auto& v) { return std::tie(v.position); }
};
struct FetchProgress {
  std::uint64_t number = 0;
  std::optional<std::uint64_t> next;  // none: finished
  static auto fields(auto& v) { return std::tie(v.number, v.next); }
};
struct Paused {};
struct Evicted {};

struct ConnectionKey {
  GatewayId gateway = 0;
  ConnectionNumber connection = 0;
  static auto fields(auto& v) { return std::tie(v.gateway, v.connection); }
};
// A message for the subscribers that do not get it from a queue. Also stored in the log.
struct LiveMessage {
  std::string message;         // an encoded StateMessage
  std::uint64_t position = 0;  // ascending in the log; 0: not logged
  ConnectionKey publisher;
  std::uint64_t serial = 0;  // of its OrderedPublish, or 0
  OriginKind origin = OriginKind::request;
  bool is_reply_restricted = true;
  bool is_routed = false;
  std::vector<ConnectionKey> queued_for;  // their filters may have changed since
  static auto fields(auto& v) {
    return std::tie(v.message, v.position, v.publisher, v.serial, v.origin, v.is_reply_restricted,
                    v.is_routed, v.queued_for);
  }
};
struct Live {
  LiveMessage live;
  bool is_replayed = false;  // an earlier channel may have had it
  static auto fields(auto& v) { return std::tie(v.live, v.is_replayed); }
};
// The gateway has had every Live event up to `position` that it needs.
struct Watermark {
  std::uint64_t position = 0;
  std::uint64_t sequence = 0;  // the end of the state stream
  static auto fields(auto& v) { return std::tie(v.position, v.sequence); }
};
// The gateway, or the connection that the event names, may have missed Live events for good.
struct Missed {};

// The gateway may send TimedRequest and DateWill from now on.
struct WantsClock {};
// Follows the Live event of a retained message that waits in one gateway's memory for disk space.
struct Unstored {
  std::string_view subject;
  static auto fields(auto& v) { return std::tie(v.subject); }
};

using Notice = std::variant<Welcome, Outcome, BatchEnded, Deliver, SendPubrel, FetchProgress,
                            Paused, Evicted, Live, Watermark, Missed, WantsClock, Unstored>;
struct Event {
  ConnectionNumber connection = 0;
  Notice notice;
  static auto fields(auto& v) { return std::tie(v.connection, v.notice); }
};

// ---- messages between servers -------------------------------------------------------------------

// Without commands it is a heartbeat.
struct Request {
  GatewayId gateway = 0;
  std::uint64_t channel = 0;   // chosen by the gateway, ascending from 1
  std::uint64_t epoch = 0;     // chosen by the coordinator for the channel; 0: not known yet
  std::uint64_t received = 0;  // bytes of events
  std::uint64_t batch = 0;
  std::string_view commands;
  static auto fields(auto& v) {
    return std::tie(v.gateway, v.channel, v.epoch, v.received, v.batch, v.commands);
  }
};
// Lets the coordinator translate the gateway's times into its own monotonic time.
struct TimedRequest {
  Request request;
  GatewayTime sent_at = 0;
  std::uint64_t connect_wait_milliseconds = 0;  // of the oldest CONNECT that has no outcome yet
  static auto fields(auto& v) {
    return std::tie(v.request, v.sent_at, v.connect_wait_milliseconds);
  }
};

// Without events it answers a heartbeat. With channel 0 it asks for one.
struct Frame {
  std::uint64_t channel = 0;
  std::uint64_t epoch = 0;
  std::uint64_t offset = 0;  // bytes of events before this frame
  std::uint64_t batch = 0;   // the last one that arrived
  std::uint64_t commit_index = 0;
  std::string_view events;
  static auto fields(auto& v) {
    return std::tie(v.channel, v.epoch, v.offset, v.batch, v.commit_index, v.events);
  }
};
struct StoreRequest {
  GatewayId gateway = 0;
  std::string_view stream;
  std::uint64_t batch = 0;
  std::uint64_t metadata_index = 0;
  std::string_view messages;  // encoded Publish values
  static auto fields(auto& v) {
    return std::tie(v.gateway, v.stream, v.batch, v.metadata_index, v.messages);
  }
};
struct StoreReply {
  std::string_view stream;
  std::uint64_t batch = 0;
  std::vector<std::string> errors;  // for the first messages of the batch; empty: stored
  static auto fields(auto& v) { return std::tie(v.stream, v.batch, v.errors); }
};

// Between gateways; see RouteSync.
struct SyncRound {
  GatewayId sender = 0;
  std::uint64_t round = 0;
  bool is_reply = false;
  static auto fields(auto& v) { return std::tie(v.sender, v.round, v.is_reply); }
};
// The sender still has retained messages to store, or it has just admitted this client on its own.
struct OutageNotice {
  GatewayId sender = 0;
  std::string_view client_id;
  static auto fields(auto& v) { return std::tie(v.sender, v.client_id); }
};

struct Envelope {
  std::string_view account;
  std::variant<Request, Frame, StoreRequest, StoreReply, SyncRound, OutageNotice, TimedRequest>
      content;
  static auto fields(auto& v) { return std::tie(v.account, v.content); }
};

}  // namespace rubus::mqtt_state
