// SessionTable: the replicated MQTT sessions of one account, a part of its state stream (ADR 57).
//
// Invariants: a client id has one session, and a session at most one connection; no queue begins
// with a finished item; a message is referenced once for each unfinished item.
#pragma once

#include <memory>
#include <utility>

#include "engine/base/change_recorder.h"
#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/mqtt_state/filter_table.h"
#include "engine/mqtt_state/publish_time.h"
#include "engine/mqtt_state/session_changes.h"

namespace rubus::mqtt_state {

struct Session {
  SessionNumber number = 0;
  std::string client_id;
  bool is_persistent = false;
  std::uint32_t expiry = 0;

  GatewayId gateway = 0;  // 0: offline
  ConnectionNumber connection = 0;
  std::uint64_t connect_index = 0;
  std::uint64_t disconnected_at = 0;  // milliseconds since 1970
  std::string will;
  std::uint32_t will_delay = 0;
  std::uint64_t will_sequence = 0;  // see WillDated; 0: the will has no date
  PublishTime will_time;            // not replicated: the last date that this server gave a will

  // By filter. Of a session that is not persistent, only the shared ones.
  SortedMap<std::string_view, std::unique_ptr<FilterTable::Entry>> subscriptions;
  SortedMap<std::uint16_t, std::uint64_t> incoming;  // tokens of QoS 2 messages before PUBREL

  std::uint64_t first_position = 0;
  SlimDeque<QueueItem> queue;
  // By position plus `shifts`, so that a Discarded change need not touch the later entries.
  SortedMap<std::uint64_t, std::vector<std::uint32_t>> more_identifiers;
  std::uint64_t shifts = 0;
  std::uint64_t queued_bytes = 0;

  // Items below this position may have reached the client. Logged only at a disconnect.
  std::uint64_t sent = 0;
  std::uint64_t send_limit = 0;           // a replicated upper bound of `sent`, for the next leader
  std::uint64_t sent_before_connect = 0;  // not replicated
  // Not replicated: when the client last kept up, and when it disconnected.
  Instant progress_at;
  Instant offline_since = Instant::never();
  GatewayId lost_gateway = 0;  // not replicated; until the session resumes

  bool is_connected() const { return gateway != 0; }
  std::uint64_t end_position() const { return first_position + queue.size(); }
  // Null if the item is finished or does not exist.
  const QueueItem* find_item(std::uint64_t position) const;
  // The subscription identifiers of an item, apart from the one that it holds itself.
  std::vector<std::uint32_t> more_identifiers_at(std::uint64_t position) const;
  RetainedRange unsent_retained(std::string_view filter) const;
  // When the will is due or, without one, the session expires.
  std::optional<std::uint64_t> deadline() const;
};

struct GatewayRecord {
  std::uint64_t batch = 0;  // the last one that must not be executed again
  std::vector<Verdict> verdicts;
  SortedMap<ConnectionNumber, Session*> connections;
  bool is_lagging = false;
  std::uint64_t heard_sequence = 0;  // see GatewayHeard; 0: unknown
};

class SessionTable {
 public:
  using Sessions = SortedMap<SessionNumber, std::unique_ptr<Session>>;
  using Deadlines = SortedSet<std::pair<std::uint64_t, SessionNumber>>;

  explicit SessionTable(std::uint64_t seed) : filters_(seed) {}

  // Both return false for a change that is invalid or cannot follow the current state.
  [[nodiscard]] bool apply(const Change& change);
  [[nodiscard]] bool replay(std::string_view changes);
  // The changes that rebuild this table from an empty one.
  // Without `has_sessions` they follow the parts of a PartChain instead.
  std::string snapshot(bool has_sessions = true) const;
  // For a PartChain, which has only the sessions. A row is the changes that rebuild one.
  ChangeRecorder& changes() { return changes_; }
  std::uint64_t copy_sessions(SessionNumber from, std::uint64_t bytes, std::string& rows) const;
  // Skips the rows of known sessions, and the changes of those whose rows are yet to come.
  [[nodiscard]] bool replay_part(std::string_view part, bool are_rows);
  void end_parts();
  // The messages that lost their last reference since the previous call.
  std::vector<std::uint64_t> take_unreferenced();

  Session* find(SessionNumber number) const;
  Session* find(std::string_view client_id) const;
  Session* find(GatewayId gateway, ConnectionNumber connection) const;
  SessionNumber unused_number() const {
    return sessions_.empty() ? 1 : sessions_.rbegin()->first + 1;
  }
  const Sessions& sessions() const { return sessions_; }
  const SortedMap<GatewayId, GatewayRecord>& gateways() const { return gateways_; }
  const Deadlines& deadlines() const { return deadlines_; }
  const SlimDeque<WillFired>& fired_wills() const { return fired_wills_; }
  const SlimDeque<LiveMessage>& unsettled() const { return unsettled_; }
  FilterTable& filters() { return filters_; }
  bool is_referenced(std::uint64_t sequence) const { return references_.contains(sequence); }

  std::uint64_t persistent_sessions() const { return persistent_sessions_; }
  std::uint64_t queued_items() const { return queued_items_; }
  std::uint64_t queue_memory_bytes() const { return queued_items_ * 40 + references_.size() * 24; }
  // About the size of snapshot().
  std::uint64_t snapshot_bytes() const {
    return sessions_.size() * 64 + other_bytes_ + filters_.snapshot_bytes() + queued_items_ * 20;
  }
  // Includes the two copies of a checkpoint.
  std::uint64_t memory_bytes() const {
    return sessions_.size() * 448 + other_bytes_ + filters_.memory_bytes() + queue_memory_bytes() +
           2 * snapshot_bytes();
  }

 private:
  bool execute(const SessionCreated& change);
  bool execute(const SessionChanged& change);
  bool execute(const BatchApplied& change);
  bool execute(const GatewayRemoved& change);
  bool execute(const WillFired& change);
  bool execute(const WillPublished& change);
  bool execute(const LiveMessage& change);
  bool execute(const LiveSettled& change);
  bool execute(const GatewayLagging& change);
  bool execute(const GatewayHeard& change);
  bool execute(Session& session, const SessionConnected& change);
  bool execute(Session& session, const SessionDisconnected& change);
  bool execute(Session& session, const SessionRemoved& change);
  bool execute(Session& session, const WillCleared& change);
  static bool execute(Session& session, const WillDated& change);
  bool execute(Session& session, const Subscribe& change);
  static bool execute(Session& session, const Unsubscribe& change);
  static bool execute(Session& session, const RetainedUnsent& change);
  bool execute(Session& session, const Enqueued& change);
  bool execute(Session& session, const Acknowledge& change);
  bool execute(Session& session, const Discarded& change);
  static bool execute(Session& session, const SendLimitRaised& change);
  bool execute(Session& session, const IncomingRecorded& change);
  bool execute(Session& session, const Release& change);

  // Around a change of the connection, the will or the expiry.
  void unlist(const Session& session);
  void list(Session& session);
  void finish(Session& session, std::uint64_t position);

  FilterTable filters_;
  Sessions sessions_;
  SortedMap<std::string_view, Session*> by_client_id_;
  SortedMap<GatewayId, GatewayRecord> gateways_;
  Deadlines deadlines_;
  SlimDeque<WillFired> fired_wills_;
  SlimDeque<LiveMessage> unsettled_;                    // a new leader sends them again
  SortedMap<std::uint64_t, std::uint32_t> references_;  // by sequence
  std::vector<std::uint64_t> unreferenced_;
  std::uint64_t persistent_sessions_ = 0;
  std::uint64_t queued_items_ = 0;
  std::uint64_t other_bytes_ = 0;
  ChangeRecorder changes_;
};

}  // namespace rubus::mqtt_state
