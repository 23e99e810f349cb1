#include "engine/jetstream/host/stream_host.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/sourcing/consumer_names.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/jetstream/host/state/consumer_limits.h"
#include "engine/jetstream/host/stream_expiry.h"
#include "engine/jetstream/host/stream_trimmer.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/text/quoted.h"

namespace rubus {

StreamHost::StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number,
                       LogId log, StreamConfig config, WallTime created)
    : context_(context),
      replica_(context, streams, number, log, std::move(config), created),
      admission_(std::make_unique<PublishAdmission>(context, replica_,
                                                    replica_.state_.usage().id_quota())),
      expiry_(std::make_unique<StreamExpiry>(context, replica_.state_.mutable_stream(), replica_,
                                             *admission_)) {
  replica_.state_.mutable_stream().set_disposal(context.disposal);
  stream().messages().searches().enable_slices(
      context.step.work,
      [&context]() -> std::uint64_t {
        return context.index.job == nullptr ? 0 : context.step.options->work_per_step;
      },
      [this] { request_index_work(); });
  replica_.state_.mutable_stream().saved_messages().spans().set_span_sequences(
      context.step.options->jetstream.span_sequences);
  // The MQTT coordinator decides many things in one step, and cannot wait for a page.
  const StreamConfig& created_with = stream().config();
  if (context.index.is_paged && created_with.storage == StorageKind::file &&
      created_with.name != mqtt_state::state_stream_name) {
    replica_.state_.mutable_stream().saved_messages().pages().enable_paging(
        context.index.cache, [this] { request_index_work(); });
  }
}

StreamHost::~StreamHost() = default;

void StreamHost::begin() {
  writer().submit(StreamUpdateEntry{{account().name(), stream().created(), stream().config()}});
  replica_.commits_.catch_up();
}

void StreamHost::lead() {
  ensure(log().may_append(), "the stream leader is the Raft leader");
  if (replica_.role_ != StreamRole::follower) {
    return;
  }
  ensure(!is_busy(), "a replica has applied its log before it leads");
  replica_.begin_leading();
  end_replay();  // first, or the next entry would count as part of an incomplete batch
  admission_->fast_batches().take_over(replica_);
  replica_.commits_.catch_up();
  expiry_->on_leading();
  note_overdue_messages();
  consumers_.begin_serving();
  listen();
  replica_.go_on();
}

// The MQTT coordinator cannot wait, and checks the expiry of each message that it delivers.
void StreamHost::note_overdue_messages() {
  expiry_->end_grace();
  const StreamConfig& config = stream().config();
  if (leads() && !config.is_restoring && config.name != mqtt_state::state_stream_name &&
      (state().is_busy() || expiry_->is_due_by(context_.step.wall))) {
    replica_.overdue_at_ = context_.step.wall;
    request_index_work();
  }
}

void StreamHost::expire_overdue_messages() {
  if (!replica_.has_overdue_messages() || !leads() || state().is_busy()) {
    return;
  }
  expiry_->expire();
  if (!state().is_busy() &&
      !expiry_->is_due_by(std::min(replica_.overdue_at_, context_.step.wall))) {
    replica_.overdue_at_ = {};
  }
}

// Requests and publishes that waited for one slice go before the next.
void StreamHost::continue_removals(bool has_waited) {
  if ((has_waited && trimmer_ != nullptr) || replica_.has_overdue_messages()) {
    replica_.run_waiters();
    admission_->drain_queue();
  }
  expire_overdue_messages();
  if (trimmer_ != nullptr) {
    trimmer_->run_slice();
  }
  run_trim_waiters();
}

// A former leader sees the end of a trim in the entries of its successor.
void StreamHost::run_trim_waiters() {
  replica_.trim_waiters_.run([this] { return (leads() || is_follower()) && !is_busy(); });
}

void StreamHost::schedule_trim() {
  if (stream().trims().empty()) [[likely]] {
    trimmer_.reset();
    if (!replica_.trim_waiters_.empty() && (leads() || is_follower()) && !is_busy()) {
      request_index_work();
    }
    return;
  }
  if (trimmer_ == nullptr && leads()) {
    trimmer_ = std::make_unique<StreamTrimmer>(context_.step, replica_, *admission_);
  }
  if (trimmer_ != nullptr && trimmer_->can_continue() && !state().wants_index_pages()) {
    request_index_work();
  }
}

void StreamHost::follow() {
  if (!replica_.has_leader_role()) {
    return;
  }
  ensure(!is_astray(), "the state of a follower matches its log");
  replica_.role_ = StreamRole::follower;
  replica_.led_since_ = replica_.overdue_at_ = {};
  stop_listening();
  dismiss_publishers();
  replica_.waiters_.clear();
  trimmer_.reset();
  writer().cancel_sweep();
  consumers_.end_serving();
  if (!replica_.trim_waiters_.empty()) {
    request_index_work();
  }
}

void StreamHost::dismiss_publishers() {
  replica_.replies().on_leadership_lost();
  admission_->on_leadership_lost();
}

void StreamHost::announce_consumer_deletions() {
  if (sources_ != nullptr) {
    sources_->on_stream_deleted();
  }
  for (const auto& [name, consumer] : consumers()) {
    advisories().consumer_action(consumer->state(), "delete");
  }
}

void StreamHost::end() {
  announce_consumer_deletions();
  stop_serving();
  writer().submit(StreamDeletedEntry{});
  dismiss_waiters(true);  // their answers wait for that entry
}

void StreamHost::close(bool is_deleted) {
  stop_serving();
  if (is_deleted && log().may_fail_over()) {
    replica_.replies().refuse_held();
  }
  dismiss_waiters(is_deleted);
}

void StreamHost::stop_serving() {
  consumers_.notify_deleted();
  stop_listening();
  replica_.role_ = StreamRole::closed;
}

void StreamHost::dismiss_waiters(bool is_deleted) {
  replica_.replies().refuse_large_gets();
  for (WaitQueue<WaitingStep>* const queue : {&replica_.trim_waiters_, &replica_.waiters_}) {
    while (is_deleted && !queue->empty()) {
      queue->pop().on_deleted();
    }
    queue->clear();
  }
  if (is_deleted) {
    admission_->refuse_queue(api_errors::stream_not_found);
  }
  admission_->on_leadership_lost();
}

void StreamHost::listen() {
  if (stream().config().is_restoring) {
    context_.led_restores.try_emplace(number());
    return;
  }
  subscriptions_.subscribe(stream().config(), number(), log().may_fail_over(), streams().ack_scope);
  configure_sources();
}

void StreamHost::configure_sources() {
  if (sources_ == nullptr && !stream().config().origins().empty()) {
    sources_ = std::make_unique<StreamSources>(context_, replica_, *admission_);
  }
  if (sources_ != nullptr) {
    sources_->configure();
  }
}

void StreamHost::run_sources() {
  if (sources_ == nullptr) {
    return;
  }
  if (serves() && !replica_.is_paused()) {
    sources_->run();
  } else {
    replica_.wake_at(context_.step.now + milliseconds(100));  // a leadership transfer may fail
  }
}

void StreamHost::stop_listening() {
  subscriptions_.clear();
  sources_.reset();
}

void StreamHost::set_paused(bool is_paused) {
  if (std::exchange(replica_.is_paused_, is_paused) == is_paused) {
    return;
  }
  if (is_paused) {
    consumers_.on_pause();
  } else {
    consumers_.on_resume();
    if (stream().config().republish.has_value()) {
      note_overdue_messages();  // their markers may have waited
    }
    replica_.go_on();
  }
}

std::size_t StreamHost::queued_publishes() const { return admission_->queued(); }

bool StreamHost::has_answered_all() const {
  // The next leader finishes a trim that still runs.
  return !admission_->has_queued() && replica_.waiters_.empty() && replica_.replies_.empty() &&
         (replica_.trim_waiters_.empty() || !stream().trims().empty()) &&
         (trimmer_ == nullptr || !trimmer_->has_uncommitted_entries());
}

void StreamHost::count_interest(const Account& of) const {
  if (&of == &account()) {
    subscriptions_.count_interest();
    for (const auto& [name, consumer] : consumers()) {
      if (const DeadLetterMover* const mover = consumer->mover()) {
        mover->count_interest();
      }
    }
    if (sources_ != nullptr) {
      sources_->count_interest();
    }
  }
}

void StreamHost::on_publish(const PublishCommand& publish) {
  if (!publish.has_headers ||
      !mqtt_state::read_stored_mark(context_.step, account(), publish).stream) {
    admission_->on_publish(publish);
  }
}

void StreamHost::on_durable(std::uint64_t index) {
  replica_.log_.on_durable(index);
  replica_.commits_.on_commit(index);
  expiry_->on_commit();
  writer().republisher().on_commit(context_, account(), committed());
  replica_.replies().on_commit();
  replica_.commits_.free_payloads(index);
  const bool has_drained = has_committed_drain();
  if (has_drained) {
    save_checkpoint();  // asks for a timer, which delivers if this step has no work left
    replica_.run_waiters();
  }
  if (!has_drained || !context_.step.work.is_spent()) {
    consumers_.pump();
  }
  if (jobs_.is_waiting() && serves()) {
    jobs_.run();  // before publishers fill the window again
  }
  admission_->drain_queue();
  run_sources();
  schedule_trim();
}

void StreamHost::on_timer() {
  replica_.scheduler_.on_timer();
  replica_.replies().on_timer();
  if (replica_.has_overdue_messages() && leads()) {
    request_index_work();  // a leadership transfer may have interrupted their removal
  }
  schedule_trim();
  admission_->on_timer();
  run_sources();
  if (!serves()) {
    if (leads() && !stream().config().is_restoring) {
      consumers_.keep_pulls_informed();
    } else if (replica_.has_leader_role() && !log().may_append()) {
      replica_.wake_at(context_.step.now + milliseconds(100));  // a leadership transfer may fail
    }
    return;
  }
  if (replica_.waiters_.size() > admission_->marked_requests() && !state().wants_index_pages()) {
    request_index_work();  // they may have missed their page during a leadership transfer
  }
  expiry_->expire();
  if (!is_busy()) {
    jobs_.run();
  }
  consumers_.on_timer();
  replica_.wake_at(std::min({expiry_->next_due(), jobs_.next_due(), consumers_.next_due()}));
}

void StreamHost::end_round() {
  ensure(replica_.state_.consumers().changes().empty(), "every consumer has its host");
  replica_.scheduler_.on_end_round();
  writer().end_round();
  replica_.replies().end_round();
  replica_.commits_.end_round();
  schedule_trim();
  if (is_busy()) {
    request_index_work();
  } else if (serves()) {
    replica_.wake_at(std::min(expiry_->next_due(), jobs_.next_due()));
  }
}

void StreamHost::wait_for_index(WaitingStep request) {
  ensure(request.on_deleted != nullptr, "a deletion answers every request that waits");
  if (!replica_.is_running_waiters_ &&
      (!holds_requests() || waits_for_state() || admission_->marked_requests() > 0)) {
    request.step = [this, mark = admission_->mark_queue(), next = std::move(request.step)] {
      return admission_->has_reached(mark) && next();
    };
  }
  replica_.waiters_.push(std::move(request));
}

bool StreamHost::must_requests_wait() const { return waits_for_state() || holds_requests(); }

bool StreamHost::waits_for_state() const {
  return is_busy() || (!replica_.is_running_waiters_ && admission_->waits_for_index());
}

void StreamHost::request_index_work() {
  if (!std::exchange(is_index_work_requested_, true)) {
    context_.index.schedule(number());
  }
}

bool StreamHost::on_index_rows(std::span<const CheckpointPart> parts) {
  request_index_work();
  return checkpoints_.on_rows(parts);
}

bool StreamHost::continue_index_work(bool is_serving) {
  is_index_work_requested_ = false;
  if (!checkpoints_.load_tables()) {
    return false;
  }
  checkpoints_.drop_purged_parts();  // those that a start has found
  const bool is_live = is_serving && replica_.has_leader_role();
  const bool has_waited = state().is_busy();
  const std::size_t waiters = replica_.waiters_.size();
  const bool has_pages = !state().wants_index_pages();
  replica_.state_.consumers().set_replaying(!is_live);
  replica_.state_.continue_entry();
  const bool is_valid = replay_.continue_backlog();
  replica_.state_.on_commit(committed());  // an entry can commit while it waits for the index
  consumers_.sync();
  replica_.state_.consumers().set_replaying(false);
  if (!is_live && log().is_settled()) {
    replica_.commits_.catch_up();
  }
  schedule_drops();
  if (state().is_deleted()) {
    replica_.role_ = StreamRole::closed;
  }
  if (is_valid && is_live) {
    continue_removals(has_waited);
  } else if (is_valid && is_follower()) {
    run_trim_waiters();
  }
  if (is_valid && is_live && !is_busy() && replica_.has_leader_role()) {
    serve_after_wait();
  }
  if (is_live) {
    schedule_trim();
  }
  if (is_live && ((has_waited && has_pages) || replica_.waiters_.size() < waiters)) {
    replica_.waiters_.note_progress();
    admission_->note_progress();
  }
  if ((is_busy() || state().consumers().is_counting()) && !state().wants_index_pages()) {
    request_index_work();
  }
  return is_valid;
}

bool StreamHost::continue_without_index() {
  const bool is_valid = replay_.continue_without_index();
  consumers_.sync();
  return is_valid;
}

// The calls that it asked for while it was not in the table were dropped.
void StreamHost::expect_purge() {
  replica_.state_.expect_purge();
  replica_.commits_.catch_up();
  is_index_work_requested_ = false;
  replica_.scheduler_.on_end_round();
  replica_.scheduler_.on_timer();
  schedule_drops();
}

// In this order, because each can make the stream wait again.
void StreamHost::serve_after_wait() {
  if (replica_.role_ == StreamRole::draining && log().is_final()) {
    save_checkpoint();
  }
  replica_.run_waiters();
  if (serves()) {
    writer().continue_sweep();
  }
  consumers_.pump();
  if (serves()) {
    expiry_->expire();
  }
  admission_->drain_queue();
  run_sources();
  replica_.go_on();  // timers were ignored while it waited
}

// The meta leader refuses an update that a consumer exceeds, but a consumer may be created or
// changed after that check. This precedes the update in the log, so that no crash separates them.
void StreamHost::limit_consumers(const ConsumerLimits& limits) {
  for (const Consumer* const consumer : consumers_exceeding(state().consumers(), limits)) {
    context_.step.log(LogLevel::warning,
                      "Consumer lowered to its stream's new consumer_limits: account=" +
                          in_quotes(account().name()) +
                          " stream=" + in_quotes(stream().config().name) +
                          " consumer=" + in_quotes(consumer->name()));
    writer().put_consumer({consumer->number(), consumer->name(), consumer->created(),
                           within_limits(consumer->config(), limits)});
    replica_.state_.consumers().mark_active(consumer->number());
  }
}

void StreamHost::configure(StreamConfig config) {
  const bool has_new_expiry =
      config.max_age != stream().config().max_age || stream().config().is_restoring;
  if (config.consumer_limits != stream().config().consumer_limits) {
    limit_consumers(config.consumer_limits);
  }
  const bool has_new_subjects =
      config.subjects != stream().config().subjects || stream().config().is_restoring;
  const bool gains_interest =
      config.retention == Retention::interest && stream().config().retention != Retention::interest;
  const bool logged_memory_consumers = state().logs_memory_consumers();
  if (gains_interest) {
    consumers_.make_feeds_durable(config);
  }
  const SourcePositions& positions = state().source_positions();
  for (const SourcePosition& note : notes_before_update(stream().config(), config, positions)) {
    writer().submit(note);
  }
  const std::vector<SourcePosition> erasures = notes_after_update(config, positions);
  const MessageTable& messages = stream().messages();
  if (messages.messages() > atomic_removal_max &&
      (stream().lowers_subject_limit(config) ||
       (config.discard == Discard::old_messages &&
        exceeds_totals(config, messages.messages(), stream().bytes())))) {
    writer().defer_next_removal();
  }
  const bool has_trim =
      gains_interest && !state().consumers().empty() && writer().defer_next_sweep();
  StreamUpdateEntry entry{{account().name(), stream().created(), std::move(config)}};
  if (feature_level(context_) >= feature::timed_stream_updates) {
    entry.time = stream().stamp(context_.step.wall);
  }
  writer().submit(entry);
  for (const SourcePosition& erasure : erasures) {
    writer().submit(erasure);
  }
  if (gains_interest && !has_trim && stream().config().retention == Retention::interest) {
    writer().remove_unneeded();
  }
  if (serves()) {
    expiry_->expire();
  }
  if (has_new_expiry) {
    note_overdue_messages();
  }
  if (state().logs_memory_consumers() != logged_memory_consumers && !log().is_in_memory()) {
    save_checkpoint();
  }
  if (has_new_subjects && leads()) {
    subscriptions_.clear();
    listen();
  } else if (leads()) {
    configure_sources();
  }
  replica_.go_on();
}

bool StreamHost::restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts,
                         std::span<const DeferredPart> deferred) {
  const bool is_valid = checkpoints_.restore(checkpoint, parts, deferred);
  consumers_.sync();
  replica_.commits_.catch_up();
  return is_valid;
}

bool StreamHost::apply(const StoredEntry& entry) {
  replica_.state_.consumers().set_replaying(true);
  checkpoints_.note_replayed(entry.bytes.size());
  const bool is_valid = replica_.log_.take(entry.index) && replay_.replay(entry);
  consumers_.sync();
  replica_.state_.consumers().set_replaying(false);
  replica_.commits_.catch_up();
  schedule_drops();
  if (is_busy() || !replica_.trim_waiters_.empty()) {
    request_index_work();
  }
  if (state().is_deleted()) {
    replica_.role_ = StreamRole::closed;
  }
  return is_valid;
}

void StreamHost::unpin_below(std::uint64_t sequence) {
  replica_.state_.unpin_below(sequence);
  schedule_drops();
}

void StreamHost::schedule_drops() {
  if (!replica_.state_.released().dropped.empty()) {
    replica_.scheduler_.request_end_round();
  }
}

void StreamHost::end_replay() {
  schedule_drops();
  if (replay_.is_in_batch()) {
    writer().append(BatchDroppedEntry{});
    replay_.drop_batch();
  }
}

void StreamHost::end_recovery() {
  end_replay();
  if (replay_.end_unlogged_consumers() || !state().consumers().in_memory().empty()) {
    writer().submit(MemoryConsumersLostEntry{});
    consumers_.sync();
  }
}

void StreamHost::skip_to(std::uint64_t index) {
  if (log().is_settled()) {
    replica_.log_.take(index);
  }
}

bool StreamHost::is_ready_for_checkpoint() const {
  return !is_busy() &&
         (!state().consumers().is_counting() || feature_level(context_) >= feature::paged_index);
}

void StreamHost::save_checkpoint() {
  ensure(!replay_.is_in_batch(), "a checkpoint has whole batches");
  writer().write_progress();
  if (!log().is_final()) {
    replica_.flush_lazy_entries();
  }
  if (!log().is_final() || !is_ready_for_checkpoint()) {
    if (replica_.role_ == StreamRole::leader) {
      replica_.role_ = StreamRole::draining;
      drain_index_ = log().last();
    }
    return;
  }
  if (replica_.role_ == StreamRole::draining) {
    replica_.role_ = StreamRole::leader;
    replica_.go_on();  // timers were ignored while it drained
  }
  end_round();
  checkpoints_.save();
}

}  // namespace rubus
