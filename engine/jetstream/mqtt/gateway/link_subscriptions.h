// LinkSubscriptions: the subscriptions of one connection, its retained messages and live copies.
//
// A local link answers changes itself, except those that promise a queue. The client gets the
// answers in the order of its requests.
//
// Live messages wait behind the retained ones of a clean session's first SUBSCRIBE (ADR 176).
#pragma once

#include <optional>
#include <vector>

#include "engine/jetstream/mqtt/gateway/link_commands.h"
#include "engine/jetstream/mqtt/gateway/retained_fetches.h"

namespace rubus::mqtt_state {

// Which retained messages a connection gets again.
enum class Refresh : std::uint8_t {
  all,
  qos_0,      // those of its QoS 0 subscriptions
  unordered,  // those of the topics that LiveReceiver has noted
};

class LinkSubscriptions {
 public:
  // `client` is reset when the connection closes.
  LinkSubscriptions(GatewayContext& context, LinkCommands& commands,
                    mqtt::SessionClient* const& client)
      : context_(context), commands_(commands), client_(client) {}

  // Whether the gateway needs every Live event for this connection.
  bool is_listening() const { return is_listening_; }
  void set_listening(bool is_wanted);
  // Whether some of its messages come from the queue of a persistent session.
  bool has_queue() const { return has_queue_; }
  // Whether the answer to a PUBLISH could pass the coordinator before this subscription does.
  bool may_miss_answer() const {
    return unanswered_ > 0 && context_.has_peers &&
           (context_.may_miss_next_live || context_.listeners == 0);
  }
  RetainedFetches& fetches() { return fetches_; }

  void open(bool is_persistent, const std::vector<StateSubscription>& stored);
  void subscribe(const StateSubscription& subscription, bool sends_retained, bool is_local);
  void unsubscribe(std::string_view filter, bool is_local);
  // False if the connection has too many fetches already.
  bool refresh_retained(Refresh scope);
  // For a change that was not answered early.
  void on_outcome(StateResult result);
  // False if the command needs the coordinator. Pending commands come in their order, and are
  // followed by on_mode_changed().
  bool answer_early(const PendingCommand& pending, const Action& action);
  void on_mode_changed();
  void on_progress(const FetchProgress& progress);
  // Whether a recent SUBSCRIBE for exactly this topic has yet to get its retained message.
  bool awaits_retained(std::string_view topic) const {
    return context_.step.now < publishes_wait_until_ && fetches_.has(topic);
  }
  Instant wake_at() const;
  // Returns wake_at().
  Instant poll();

  bool is_delivered_by_state(const PublishCommand& publish) const;
  bool takes_live_copy(const PublishCommand& publish, ConnectionNumber number, bool is_local);
  void on_live_retained(std::string_view subject, std::string_view payload);
  void on_publish(const StateMessage& message) {
    if (has_no_local_ && message.retain) {
      fetches_.note_own(message);
    }
  }

 private:
  bool is_own_backfill(const PublishCommand& publish, ConnectionNumber number) const;
  void correct_unordered(StateSubscription subscription);
  bool needs_commit(const Action& action) const;
  void submit(const Action& action, bool is_local, std::optional<Verdict> verdict = std::nullopt);
  bool defers_live_messages() const { return release_at_ != Instant::never(); }
  void release_live_messages();
  void wake_publisher() const;

  GatewayContext& context_;
  LinkCommands& commands_;
  mqtt::SessionClient* const& client_;
  bool is_persistent_ = false;
  bool is_listening_ = false;
  bool has_queue_ = false;
  bool has_no_local_ = false;
  bool is_copy_unordered_ = false;     // the last one that takes_live_copy() saw
  bool has_left_one_ = false;          // answer_early() has, so later changes wait too
  std::uint32_t unanswered_ = 0;       // changes that wait for the coordinator
  std::uint32_t awaited_fetches_ = 0;  // by the live messages; 0 until the first one reports
  // When the waiting live messages are sent, unless more retained ones arrive before.
  Instant release_at_ = Instant::never();
  // A fetch may need acknowledgements that the client has sent after a waiting PUBLISH.
  Instant publishes_wait_until_;
  RetainedFetches fetches_{context_.step};
};

}  // namespace rubus::mqtt_state
