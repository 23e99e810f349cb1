// The interface between an MQTT connection and the replicated state of its account (ADR 57).
//
// Every connection, clean or persistent, opens a SessionLink after authentication. Calls on the
// link only queue work. Callbacks come later from the engine's top level, never from inside a call
// or a fan-out; they may publish, subscribe, call the link and close it. Links survive elections.
// engine/mqtt_dispatch.cc forwards each function to the derived class, which must define it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/wire/publish_command.h"

namespace rubus {
class Account;
struct MatchResult;
}  // namespace rubus

namespace rubus::mqtt {

// A message in its NATS form, after permissions and account mappings. The receiver copies it.
struct StateMessage {
  std::string_view subject;
  std::string_view reply;
  std::string_view headers;  // a whole block, or empty
  std::string_view payload;
  std::uint8_t qos = 0;
  bool retain = false;
  // Seconds. In a delivery it is the time that remains, and overrides what the headers say.
  std::optional<std::uint32_t> expiry;
  // Not encoded: a message that comes out of the state was a client's, with a restricted reply.
  MessageOrigin origin = {OriginKind::request, true};
};

// A filter that begins with a wildcard matches neither '$' topics nor the inboxes of NATS clients.
inline bool is_hidden_from_wildcards(std::string_view subject) {
  return subject.starts_with('$') || subject.starts_with("_INBOX.") || subject == "_INBOX" ||
         subject.starts_with("_R_.") || subject == "_R_";
}

struct StateSubscription {
  std::string filter;   // as the client wrote it, with any $share prefix; unique in a session
  std::string subject;  // "a.>" also matches "a"; see is_hidden_from_wildcards()
  std::uint32_t identifier = 0;  // 0: none
  std::uint8_t qos = 0;
  bool is_shared = false;
  bool no_local = false;
  bool retain_as_published = false;
};

inline constexpr std::uint32_t session_never_expires = 0xFFFF'FFFF;

struct SessionRequest {
  std::string_view client_id;
  bool clean_start = true;
  bool is_version_5 = false;
  std::uint32_t expiry = 0;  // seconds
  std::uint16_t receive_maximum = 0xFFFF;
  std::optional<StateMessage> will;
  std::uint32_t will_delay = 0;  // seconds
  bool follows_pause = false;    // the client may have given up, and connected elsewhere
};

// The values are MQTT 5 reason codes.
enum class StateResult : std::uint8_t {
  success = 0x00,
  refused = 0x83,
  unavailable = 0x88,
  taken_over = 0x8E,
  packet_id_not_found = 0x92,
  quota_exceeded = 0x97,
};

struct StateDelivery {
  StateMessage message;  // with the QoS and the retain flag to send
  std::span<const std::uint32_t> identifiers;
  // Not 0: from the queue of a persistent session, within the Receive Maximum; send it now.
  // 0: treat it like a live message, in the same queue as those.
  std::uint16_t packet_id = 0;
  bool is_duplicate = false;
  bool is_live = false;
  bool may_be_shared = false;  // the copy of a shared subscription
};

class SessionClient {
 public:
  // Send CONNACK and make `subscriptions` live. If `is_persistent`, the link owns all outgoing
  // packet ids, and live messages go out at QoS 0.
  void on_session_opened(bool is_present, bool is_persistent,
                         const std::vector<StateSubscription>& subscriptions);
  // Send CONNACK or DISCONNECT, and close. The link is already closed and must not be used.
  void on_session_lost(StateResult result, std::string_view reason);
  // One for each subscribe() and unsubscribe(), in order, before the retained messages.
  void on_subscription_changed(StateResult result);
  // Fan the client's message out to `wanted` now. After close() the link does that itself.
  void on_publish_live(const PublishCommand& publish, const MatchResult& wanted);
  // One for each publish() above QoS 0, in order: send PUBACK or PUBREC.
  void on_published(std::uint16_t packet_id, std::uint8_t qos, StateResult result,
                    std::string_view reason);
  // One for each release(): send PUBCOMP.
  void on_released(std::uint16_t packet_id, StateResult result);
  // Returns false to discard the message, for example if it is denied or too large.
  bool on_delivery(const StateDelivery& delivery);
  void on_send_pubrel(std::uint16_t packet_id);
  // While true, live messages wait behind the retained messages of the first subscriptions.
  void defer_live_messages(bool defers);
  // SessionLink::is_congested() returned true earlier: read again.
  void on_link_drained();
  // SessionLink::has_pending_publishes() or awaits_retained() may have become false.
  void on_link_progress();
  // Before a takeover: the packets that back-pressure has delayed may end with a DISCONNECT.
  void read_remaining_input();
  // False while the client has a backlog. Retained and queued messages then wait.
  bool wants_deliveries() const;
  // The subscriptions that are not shared and take retained messages.
  std::vector<StateSubscription> retained_subscriptions() const;

 protected:
  ~SessionClient() = default;
};

enum class SessionEnd : std::uint8_t {
  discard_will,
  publish_will,
  // The client is alive, so the will is published only if it does not soon connect again.
  server_shutdown,
  await_return,
};

// Only close() may be called before on_session_opened().
class SessionLink {
 public:
  // For every message with QoS 1 or 2 or the retain flag, and for all others unless
  // begin_direct_publish(), which keeps their order. The link detects repeated QoS 2 packet ids.
  void publish(const StateMessage& message, std::uint16_t packet_id);
  // True if the caller fans out a plain QoS 0 message itself, at once.
  bool begin_direct_publish() {
    has_published_directly_ = has_published_directly_ || is_direct_;
    return is_direct_;
  }
  bool has_pending_publishes() const { return pending_publishes_ != 0; }
  void release(std::uint16_t packet_id);  // PUBREL
  // Ask after publish(), release(), subscribe() and unsubscribe(). If true, stop reading until
  // on_link_drained().
  bool is_congested();

  // For every permitted filter of every session. Make the subscription live first.
  void subscribe(const StateSubscription& subscription, bool sends_retained);
  void unsubscribe(std::string_view filter);
  // True if a retained publish now could replace the message that a subscription has yet to get.
  bool awaits_retained(std::string_view topic) const;

  // For the deliveries of a persistent session. An id that is not in flight is ignored.
  bool acknowledge(std::uint16_t packet_id);  // PUBACK, PUBCOMP, PUBREC with an error
  bool received(std::uint16_t packet_id);     // PUBREC; on_send_pubrel() follows

  // True if the session state delivers this live message. Shared subscriptions must then skip it,
  // and so must a persistent session if one of its other matching subscriptions is above QoS 0.
  bool is_delivered_by_state(const PublishCommand& publish) const;
  // For a subscription that is not shared: false if the connection gets another copy of this live
  // message instead. Only a message with headers longer than `plain_header_bytes` can be skipped.
  bool takes_live_copy(const PublishCommand& publish);
  static constexpr std::uint32_t plain_header_bytes = 28;
  // Call for a live delivery that was published with the retain flag. One that came over a route
  // can overtake the message that it replaces, which the link then withholds.
  void on_live_retained(std::string_view subject, std::string_view payload);

  // The last call; safe inside a fan-out. Earlier publishes still complete. `expiry` replaces the
  // session's. The client may have been dead for as long as `silence`.
  void close(SessionEnd end, std::optional<std::uint32_t> expiry, Duration silence);

 protected:
  ~SessionLink() = default;
  std::uint32_t pending_publishes_ = 0;
  bool is_direct_ = true;
  bool has_published_directly_ = false;  // since the last route sync on its behalf
};

class SessionLinks {
 public:
  // on_session_opened() or on_session_lost() follows within ten seconds.
  SessionLink& open(Account& account, const SessionRequest& request, SessionClient& client);
  // True just after a pause of a clustered server.
  bool follows_pause() const;

 protected:
  ~SessionLinks() = default;
};

}  // namespace rubus::mqtt
