// StreamHost: one stream on this server. It owns the StreamReplica and the parts that serve its
// clients, changes the role, and passes events on:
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

#include "engine/jetstream/host/consumer_hosts.h"
#include "engine/jetstream/host/state/log_replay.h"
#include "engine/jetstream/host/state/stream_checkpoints.h"
#include "engine/jetstream/host/stored_message_jobs.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/jetstream/host/stream_subscriptions.h"

namespace rubus {

class PublishAdmission;
class StreamExpiry;
class StreamSources;
class StreamTrimmer;

class StreamHost {
 public:
  static constexpr std::uint64_t memory_message_overhead = UsageCharge::memory_message_overhead;

  // `number` identifies its subscriptions and timers, and is unique within the process.
  StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number, LogId log,
             StreamConfig config, WallTime created);
  ~StreamHost();
  StreamHost(const StreamHost&) = delete;
  StreamHost& operator=(const StreamHost&) = delete;

  // ---- parts ------------------------------------------------------------------------------------
  StreamReplica& replica() { return replica_; }
  const StreamReplica& replica() const { return replica_; }
  PublishAdmission& admission() { return *admission_; }
  ConsumerHosts& consumers() { return consumers_; }
  const ConsumerHosts& consumers() const { return consumers_; }
  // Null unless this replica leads a mirror or a stream with sources.
  const StreamSources* sources() const { return sources_.get(); }
  const StreamCheckpoints& checkpoints() const { return checkpoints_; }
  mqtt_state::SessionTable& mqtt_sessions() { return replica_.state_.mqtt_sessions(); }

  // ---- shorthands for StreamReplica -------------------------------------------------------------
  AccountStreams& streams() const { return replica_.streams(); }
  Account& account() const { return replica_.account(); }
  std::uint32_t number() const { return replica_.number(); }
  const StreamLog& log() const { return replica_.log(); }
  LogId log_id() const { return log().id(); }
  const ReplicaState& state() const { return replica_.state(); }
  const Stream& stream() const { return replica_.stream(); }
  StreamWriter& writer() { return replica_.writer(); }
  ObjectGuard& objects() { return replica_.objects(); }
  StreamAdvisories advisories() const { return replica_.advisories(); }
  std::uint64_t committed() const { return replica_.committed(); }
  bool leads() const { return replica_.leads(); }
  bool serves() const { return replica_.serves(); }
  bool is_busy() const { return replica_.is_busy(); }

  // ---- role -------------------------------------------------------------------------------------
  bool is_follower() const { return replica_.role_ == StreamRole::follower; }
  bool is_ended() const { return replica_.role_ == StreamRole::closed; }
  // True if consumer progress was applied but can no longer be proposed, because leadership ended.
  bool is_astray() const {
    return !log().may_append() && replica_.writer_.has_unwritten_progress();
  }
  WallTime led_since() const { return replica_.led_since(); }
  std::uint64_t inherited_sequence() const { return replica_.inherited_sequence(); }
  // Writes the first entry of a new stream.
  void begin();
  void lead();
  void follow();
  // The part of follow() that also precedes a rebuild of the stream.
  void dismiss_publishers();
  // Writes the last entry of a deleted stream whose log is local, and closes it.
  void end();
  void announce_consumer_deletions();
  // In a cluster. After a deletion, every request that waits is answered.
  void close(bool is_deleted);

  void stop_listening();
  void unsubscribe() { subscriptions_.clear(); }  // its sources go on
  // See StreamReplica::is_paused().
  void set_paused(bool is_paused);
  // True if no publish or request waits here, for capacity, the index or a commit.
  bool has_answered_all() const;
  // Around a leadership transfer; see StreamSubscriptions::set_advertised().
  void conceal() { subscriptions_.set_advertised(false); }
  void reveal() {
    subscriptions_.set_advertised(true);
    replica_.go_on();  // commits and reads during the transfer delivered nothing
  }
  void count_interest(const Account& of) const;

  // ---- events -----------------------------------------------------------------------------------
  void on_publish(const PublishCommand& publish);
  void on_durable(std::uint64_t index);
  void on_timer();
  void end_round();
  void release_idle_ids() { replica_.state_.usage().id_quota().release_if_idle(log()); }
  std::uint64_t held_reply_bytes() const {
    return replica_.replies_.bytes() + replica_.writer_.republisher().bytes();
  }

  // ---- index ------------------------------------------------------------------------------------
  // While it is busy or earlier publishes wait for a page, so that no request overtakes them.
  // Also while holds_requests().
  bool must_requests_wait() const;
  // True if acks and requests have outlasted the first commit of a drain. See ADR 184.
  bool holds_requests() const {
    return has_committed_drain() && !log().is_final() && !log().may_stall_for_space();
  }
  // If false, a request that may have to wait is refused before it has any effect.
  bool admits_requests() const {
    return replica_.is_running_waiters_ || replica_.waiters_.admits();
  }
  // On the leader: calls `step` whenever pages have arrived and the state is not busy, until it
  // returns true or leadership ends.
  void wait_for_index(WaitingStep request);
  // For IndexDriver. Both return false for invalid bytes.
  void request_index_work();
  bool on_index_rows(std::span<const CheckpointPart> parts);
  bool continue_index_work(bool is_serving);
  // For StreamTable, while the stream is oversized; see ReplicaState and LogReplay.
  std::uint64_t discard_index() { return replica_.state_.discard_index(); }
  bool continue_without_index();
  void expect_purge();

  // ---- requests to the leader -------------------------------------------------------------------
  void configure(StreamConfig config);
  // For a backup; see PayloadPin.
  void pin_messages() { replica_.state_.pin_messages(); }
  void unpin_below(std::uint64_t sequence);
  template <class NameOrNumber>
  ConsumerHost* find_consumer(const NameOrNumber& key) const {
    return consumers_.find(key);
  }

  // ---- recovery and checkpoints -----------------------------------------------------------------
  // Both return false for invalid bytes; the stream must not be served then.
  bool restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts,
               std::span<const DeferredPart> deferred = {});
  bool apply(const StoredEntry& entry);
  // Call after a local log has been read: its memory consumers do not survive the restart.
  void end_recovery();
  // Entries up to `index` are committed and applied; the next checkpoint covers Raft's own, too.
  void skip_to(std::uint64_t index);
  // False inside a batch, whose start would be neither in the checkpoint nor after it.
  bool has_news_for_checkpoint() const {
    return checkpoints_.is_outdated() && !replay_.is_in_batch();
  }
  // False while the state cannot be saved yet, although the stream may serve.
  bool is_ready_for_checkpoint() const;
  void save_checkpoint();
  void compact_index() { checkpoints_.compact_index(); }

  template <class V>
  void visit(V& v) const {
    v("log", log_id().value);
    v("last", log().last());
    v("durable", log().durable());
    v("committed", committed());
    v("held", replica_.replies_.size());
    if (const std::size_t queued = queued_publishes(); queued > 0) {
      v("queue_of", std::string_view(stream().config().name));
      v("queued", queued);
    }
    stream().visit(v);
    for (const auto& [name, consumer] : consumers()) {
      v("consumer", std::string_view(name));
      consumer->state().visit(v);
    }
  }

 private:
  std::size_t queued_publishes() const;
  bool has_committed_drain() const {
    return replica_.role_ == StreamRole::draining && log().durable() >= drain_index_;
  }
  bool waits_for_state() const;
  void listen();
  void stop_serving();
  void dismiss_waiters(bool is_deleted);
  void run_trim_waiters();
  void end_replay();
  void note_overdue_messages();
  void expire_overdue_messages();
  void limit_consumers(const ConsumerLimits& limits);
  void continue_removals(bool has_waited);
  void schedule_trim();
  void serve_after_wait();
  void configure_sources();
  void run_sources();
  void schedule_drops();

  JetStreamContext& context_;
  StreamReplica replica_;
  bool is_index_work_requested_ = false;
  std::uint64_t drain_index_ = 0;  // the end of the log when the last drain began
  LogReplay replay_{context_, replica_.state_};
  StreamCheckpoints checkpoints_{context_, account(), replica_.log_, replica_.state_};
  StreamSubscriptions subscriptions_{account()};
  // The producers of entries.
  ConsumerHosts consumers_{context_, replica_, replica_.state_.consumers()};
  const std::unique_ptr<PublishAdmission> admission_;
  const std::unique_ptr<StreamExpiry> expiry_;
  std::unique_ptr<StreamTrimmer> trimmer_;  // null unless it leads and has a trim
  std::unique_ptr<StreamSources> sources_;
  StoredMessageJobs jobs_{context_, replica_, *admission_, replica_.state_.mutable_stream()};
};

}  // namespace rubus
