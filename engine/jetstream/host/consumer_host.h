// ConsumerHost: delivers a consumer's messages to its pull requests or to its deliver subject.
//
// MessageFeed supplies the next message, and PullQueue or PushTarget decides who gets it. Only
// committed messages are delivered, and only by the leader. Invariant: while a message is available
// and a client is ready, a read is in flight or a timer is armed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/consumer/inactivity_timer.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/consuming/ack_handler.h"
#include "engine/jetstream/host/consuming/dead_letter_mover.h"
#include "engine/jetstream/host/consuming/delivery_link.h"
#include "engine/jetstream/host/consuming/endless_pulls.h"
#include "engine/jetstream/host/consuming/message_feed.h"
#include "engine/jetstream/readers/consumer_agenda.h"
#include "engine/jetstream/readers/push_target.h"

namespace rubus {

class ConsumerHost {
 public:
  ConsumerHost(JetStreamContext& context, StreamReplica& home, ConsumerAgenda& agenda,
               std::shared_ptr<Consumer> consumer);
  ~ConsumerHost() { set_unheard(false); }
  ConsumerHost(const ConsumerHost&) = delete;
  ConsumerHost& operator=(const ConsumerHost&) = delete;

  Consumer& state() { return *consumer_; }
  const Consumer& state() const { return *consumer_; }

  // ---- requests ---------------------------------------------------------------------------------
  // `body` is a pull request.
  void ask(std::string_view body, std::string_view reply);
  // Returns false if on_ack() has to wait for the stream's index.
  bool load_for_ack(const AckSubject& subject) const { return acks_.load_for(subject); }
  void on_ack(const AckSubject& subject, const Ack& ack, std::string_view reply);
  // After an ack that had to wait; see PendingMessages::suspend_timeout().
  void resume_timeout(std::uint64_t sequence);
  void on_flow_answer(std::string_view subject, std::string_view headers);
  // Logs a new configuration and applies it to what has been delivered.
  void update(ConsumerConfig changed);
  // Needs feature::consumer_events. Nothing is delivered before the reset is committed.
  void reset(std::uint64_t sequence);
  void on_created() { feed_.first_values().begin(); }
  // Creation stops at the end of the stream; this moves on to a later opt_start_seq.
  void skip_to_start_sequence();
  // `bytes` is a message to deliver under `sequence`. Like a reset, it waits for its commit.
  void redrive(std::uint64_t sequence, std::string_view bytes);
  void unpin(std::string_view group, std::string_view reason);

  // ---- life cycle -------------------------------------------------------------------------------
  // Delivers what can be delivered now.
  void pump();
  // True if pump() has nothing to do until the consumer's state changes or a client asks.
  bool is_idle() const;
  // Returns false once it has been unused for its inactive_threshold.
  bool on_timer();
  // In place of on_timer() while the leader cannot deliver: sends timeouts and heartbeats.
  void keep_pulls_informed();
  Instant next_due() const;
  // This server has become the leader, or is no longer.
  void begin_serving();
  void end_serving();
  void end();
  void shut_down();
  // Around a leader change that clients are not to notice.
  void on_pause() { push_.send_heartbeat_early(); }
  void on_resume();
  void on_links_changed();
  // A client's acks and pull requests may be waiting on their way here.
  void postpone_deadlines(Duration by);
  void take_pulls(std::vector<WaitingPull>& taken);
  // Logs the pin and the pace for the next leader. Call it last before the transfer.
  void hand_over();
  // A client has asked for this consumer's leader to step down.
  void on_step_down() { pulls_.end_all("409 Leadership Change", false); }
  // For a consumer in JetStreamContext::unheard: resumes delivery if a client has subscribed.
  void look_for_listeners();

  // ---- status -----------------------------------------------------------------------------------
  std::uint64_t count_memory();
  // What a new consumer would take.
  static std::uint64_t estimate_memory(const ConsumerConfig& config, const Stream& stream);
  std::size_t waiting() { return pulls_.count_present(); }
  bool is_bound() { return push_.is_bound(); }
  // False if an update may change it. A paused leader of a mirror or source has a successor.
  bool holds_deliver_subject() {
    return is_bound() &&
           !(config().feeds_stream() && Delivery::has_only_paused_readers(push_.subscribers()));
  }
  // Null unless it has the setting and this server leads.
  const OrderedDelivery* order() const { return feed_.order(); }
  const DeadLetterMover* mover() const { return mover_.get(); }
  const PullQueue::Pin& pin() const { return pulls_.pin(); }
  // See MessageFeed::overdue().
  Duration overdue();

 private:
  Instant now() const { return context_.step.now; }
  const ConsumerConfig& config() const { return consumer_->config(); }
  bool logs_events() const { return feature_level(context_) >= feature::consumer_events; }
  bool is_paused() const;
  bool has_client() { return config().is_push() ? is_bound() : pulls_.has_present(); }
  bool may_have_unseen_client() const;
  void on_configured();
  void record_and_await_commit(const ConsumerEvent& event);
  void wake_at(Instant due);
  void log_endless_pulls();
  void note_activity();
  void note_search();
  void skip_searched();
  void set_unheard(bool is_unheard);
  bool repeat_lost_deliveries(std::uint64_t count_max);
  void deliver(const MessageFeed::Ready& ready, const MatchResult& subscribers,
               std::string_view target);
  void pump_pulls();
  void pump_push();
  bool push_run();

  JetStreamContext& context_;
  StreamReplica& home_;
  ConsumerAgenda& agenda_;
  std::shared_ptr<Consumer> consumer_;
  std::uint64_t begins_at_;  // log index of its creation, or its last reset or redrive
  // The committed sequence when a ready client last found nothing to read. Not replicated.
  std::uint64_t searched_to_ = 0;
  const Instant hosted_at_ = now();

  AckHandler acks_{context_, home_, *consumer_};
  std::unique_ptr<DeadLetterMover> mover_;
  PullQueue pulls_;
  std::unique_ptr<EndlessPulls> endless_;  // while the leader has or misses any
  PushTarget push_;
  MessageFeed feed_{context_, home_, *consumer_, [this] { pump(); }};
  InactivityTimer inactivity_;
  DeliveryLink link_;        // only with cumulative acks
  bool is_unheard_ = false;  // listed in context_.unheard
  bool was_paused_ = false;
  bool is_shut_down_ = false;
};

}  // namespace rubus
