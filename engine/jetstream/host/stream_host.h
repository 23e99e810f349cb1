// StreamHost: the replica of one stream on this server. It holds the role and connects the parts:
//
//   leader:             PublishAdmission, StreamExpiry, API ─▶ StreamWriter ─┬▶ StreamLog
//                                                                            ▼
//   follower, restart:  committed entries ─▶ LogReplay ─────────▶ ReplicaState::apply
//   commit:             CommitTracker ─▶ PendingReplies, consumers
//
// The leader applies an entry at once; replies and deliveries wait for its commit. See ADR 32.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/consumer/ack.h"
#include "engine/jetstream/host/advisories.h"
#include "engine/jetstream/host/commit_tracker.h"
#include "engine/jetstream/host/damaged_messages.h"
#include "engine/jetstream/host/index_waiters.h"
#include "engine/jetstream/host/pending_replies.h"
#include "engine/jetstream/host/state/log_replay.h"
#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/state/stream_checkpoints.h"
#include "engine/jetstream/host/stored_message_jobs.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/jetstream/host/stream_scheduler.h"
#include "engine/jetstream/host/stream_subscriptions.h"
#include "engine/jetstream/host/stream_writer.h"

namespace rubus {

class PublishAdmission;
class StreamExpiry;
class StreamSources;

enum class StreamRole : std::uint8_t {
  follower,
  leader,    // a standalone stream starts here
  draining,  // a leader that holds back messages until its log is committed, for a checkpoint
  closed,    // deleted, or moved to other servers
};

class StreamHost {
 public:
  using Consumers = ConsumerSet::ByName;
  static constexpr std::uint64_t memory_message_overhead = UsageCharge::memory_message_overhead;

  // `number` identifies its subscriptions and timers, and is unique within the process.
  StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number, LogId log,
             StreamConfig config, WallTime created);
  ~StreamHost();
  StreamHost(const StreamHost&) = delete;
  StreamHost& operator=(const StreamHost&) = delete;

  AccountStreams& streams() const { return streams_; }
  Account& account() const { return streams_.account; }
  std::uint32_t number() const { return number_; }
  const ReplicaState& state() const { return state_; }
  const Stream& stream() const { return state_.stream(); }
  const StreamCheckpoints& checkpoints() const { return checkpoints_; }
  StreamWriter& writer() { return writer_; }
  PublishAdmission& admission() { return *admission_; }
  mqtt_state::SessionTable& mqtt_sessions() { return state_.mqtt_sessions(); }
  // Null unless this replica leads a mirror or a stream with sources.
  const StreamSources* sources() const { return sources_.get(); }
  DamagedMessages& damaged() { return damaged_; }
  StreamAdvisories advisories() const { return {context_, account(), stream()}; }
  bool keeps_payloads_in_memory() const { return state_.usage().is_in_memory(); }

  // ---- log --------------------------------------------------------------------------------------
  const StreamLog& log() const { return log_; }
  LogId log_id() const { return log_.id(); }
  const RaftGroup* group() const { return log_.group(); }  // null on a standalone server
  std::uint64_t last_index() const { return log_.last(); }
  std::uint64_t durable_index() const { return log_.durable(); }
  bool is_durable() const { return log_.is_settled(); }
  // The sequence of the last committed message.
  std::uint64_t committed() const { return commits_.sequence(); }
  std::uint64_t uncommitted_bytes() const {
    return commits_.uncommitted_bytes() + replies_.bytes_awaiting_commit() +
           writer_.republisher().bytes();
  }
  std::uint64_t held_reply_bytes() const {
    return replies_.bytes() + writer_.republisher().bytes();
  }
  void write_progress() { writer_.write_progress(); }
  void flush_lazy_entries();

  // ---- role -------------------------------------------------------------------------------------
  // True if this replica handles API requests.
  bool leads() const { return has_leader_role() && log_.may_append(); }
  // True if it can also append messages now.
  bool is_writable() const {
    return role_ == StreamRole::leader && log_.may_append() && !is_busy();
  }
  // True if it also accepts, expires and delivers them.
  bool serves() const { return is_writable() && !stream().config().is_restoring; }
  bool is_ended() const { return role_ == StreamRole::closed; }
  // True if consumer progress was applied but can no longer be proposed, because leadership ended.
  bool is_astray() const { return !log_.may_append() && writer_.has_unwritten_progress(); }
  WallTime led_since() const { return led_since_; }  // 0 unless it leads a Raft group
  // Writes the first entry of a new stream.
  void begin();
  void lead();
  void follow();
  // Writes the last entry of a deleted standalone stream, and closes it.
  void end();
  void announce_consumer_deletions();
  void close();

  void listen();
  void stop_listening();
  // Around a leadership transfer; see StreamSubscriptions::set_advertised().
  void conceal() { subscriptions_.set_advertised(false); }
  void reveal() {
    subscriptions_.set_advertised(true);
    go_on();  // commits and reads during the transfer delivered nothing
  }
  void count_interest(const Account& of) const;

  // ---- events -----------------------------------------------------------------------------------
  void on_publish(const PublishCommand& publish);
  void on_durable(std::uint64_t index);
  void on_confirmed(ReadTicket ticket, bool is_granted) {
    replies_.on_read_index(ticket, is_granted);
  }
  void on_timer();
  void end_round();
  void wake_at(Instant at) { scheduler_.wake_at(at); }
  void go_on() { scheduler_.wake_next_step(); }
  void release_idle_ids() { state_.usage().id_quota().release_if_idle(); }

  // ---- index ------------------------------------------------------------------------------------
  // True while the state waits for index pages, or is in the middle of a large removal.
  bool is_busy() const { return state_.is_busy(); }
  // Also while earlier publishes wait for a page, so that a request does not overtake them.
  bool must_requests_wait() const;
  void run_waiters();
  // On the leader: calls `step` whenever pages have arrived and the state is not busy, until it
  // returns true or leadership ends. Returns false if too many requests wait.
  bool wait_for_index(IndexWaiters::Step step, std::uint64_t bytes);
  // For IndexDriver. Both return false for invalid bytes.
  void request_index_work();
  bool on_index_rows(std::span<const CheckpointPart> parts);
  bool continue_index_work(bool is_serving);

  // ---- requests to the leader -------------------------------------------------------------------
  // Sends the reply once everything that has happened so far is committed.
  void answer(std::string_view reply, std::string_view text);
  // The action is dropped if leadership ends first. Returns false if too many wait.
  bool when_committed(std::uint64_t sequence, std::function<void()> action) {
    return replies_.add_action(sequence, std::move(action));
  }
  std::uint64_t request_read_index() { return replies_.request_read_index(); }
  std::uint64_t granted_read_index() const { return replies_.granted_read_index(); }
  void configure(StreamConfig config);
  bool remove_message(std::uint64_t sequence, bool is_erased);
  // A reader needs a corrupt message. Returns false while another replica may still supply it.
  bool give_up(std::uint64_t sequence);
  // For a backup; see PayloadPin.
  void pin_messages() { state_.pin_messages(); }
  void unpin_below(std::uint64_t sequence);

  // ---- consumers --------------------------------------------------------------------------------
  const Consumers& consumers() const { return state_.consumers().by_name(); }
  ConsumerHost* find_consumer(std::string_view name) const { return state_.consumers().find(name); }
  ConsumerHost* find_consumer(std::uint32_t number) const {
    return state_.consumers().find(number);
  }
  const ConsumerSet::Counts& consumer_counts() const { return state_.consumers().counts(); }
  ConsumerHost& add_consumer(std::string name, ConsumerConfig config);
  void configure_consumer(ConsumerHost& consumer, ConsumerConfig config);
  void remove_consumer(ConsumerHost& consumer);
  void note_delivered(ConsumerHost& consumer, const NextMessage& next) {
    writer_.record_delivery(consumer.state(), next);
  }
  void acknowledge(ConsumerHost& consumer, std::uint64_t sequence) {
    writer_.record_ack(consumer.state(), sequence);
  }
  void record(ConsumerHost& consumer, const ConsumerEvent& event) {
    writer_.record_event(consumer.state(), event);
  }
  // The server stops: waiting clients are told, and nothing more is delivered.
  void shut_down() {
    state_.consumers().shut_down();
    flush_lazy_entries();
  }
  void wake_readers() { state_.consumers().pump(); }

  // ---- recovery and checkpoints -----------------------------------------------------------------
  // Both return false for invalid bytes; the stream must not be served then.
  bool restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts,
               std::span<const DeferredPart> deferred = {});
  bool apply(const StoredEntry& entry);
  // Call after the last replayed entry and before the first new one.
  void end_restore();
  // Entries up to `index` are committed and applied; the next checkpoint covers Raft's own, too.
  void skip_to(std::uint64_t index);
  // False inside a batch, whose start would be neither in the checkpoint nor after it.
  bool has_news_for_checkpoint() const {
    return checkpoints_.is_outdated() && !replay_.is_in_batch();
  }
  // False while the state cannot be saved yet, although the stream may serve.
  bool is_ready_for_checkpoint() const;
  void save_checkpoint();

  template <class V>
  void visit(V& v) const {
    v("log", log_.id().value);
    v("last", log_.last());
    v("durable", log_.durable());
    v("committed", committed());
    v("held", replies_.awaiting_commit());
    stream().visit(v);
    for (const auto& [name, consumer] : consumers()) {
      v("consumer", std::string_view(name));
      consumer->state().visit(v);
    }
  }

 private:
  bool has_leader_role() const {
    return role_ == StreamRole::leader || role_ == StreamRole::draining;
  }
  bool is_standalone_file() const {
    return group() == nullptr && stream().config().storage == StorageKind::file;
  }
  void write_round();
  void serve_after_wait();
  void configure_sources();
  void run_sources();
  void schedule_drops();

  JetStreamContext& context_;
  AccountStreams& streams_;
  const std::uint32_t number_;
  StreamLog log_;
  StreamRole role_;
  WallTime led_since_;
  StreamScheduler scheduler_{context_, number_};
  ReplicaState state_;
  LogReplay replay_{context_, state_};
  StreamCheckpoints checkpoints_{context_, account(), log_, state_};
  StreamWriter writer_{context_, account(), log_, state_, scheduler_};
  CommitTracker commits_{context_, log_, state_};
  PendingReplies replies_{context_, account(), log_, scheduler_};
  StreamSubscriptions subscriptions_{account()};
  DamagedMessages damaged_{context_, account(), stream(), log_};
  IndexWaiters waiters_{context_.step.memory};
  bool is_running_waiters_ = false;
  bool is_index_work_requested_ = false;
  bool owes_checkpoint_ = false;  // of a standalone stream
  // The producers of entries. They use the parts above.
  const std::unique_ptr<PublishAdmission> admission_;
  const std::unique_ptr<StreamExpiry> expiry_;
  std::unique_ptr<StreamSources> sources_;
  StoredMessageJobs jobs_{context_, *this, state_.mutable_stream()};
};

}  // namespace rubus
