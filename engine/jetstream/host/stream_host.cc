#include "engine/jetstream/host/stream_host.h"

#include <optional>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/jetstream/host/stream_expiry.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/protocol.h"

namespace rubus {

StreamHost::StreamHost(JetStreamContext& context, AccountStreams& streams, std::uint32_t number,
                       LogId log, StreamConfig config, WallTime created)
    : context_(context),
      streams_(streams),
      number_(number),
      log_(context.step, context.groups, log),
      role_(group() == nullptr ? StreamRole::leader : StreamRole::follower),
      state_(context, streams, *this, std::move(config), created, log_),
      admission_(std::make_unique<PublishAdmission>(context, *this, state_.usage().id_quota())),
      expiry_(std::make_unique<StreamExpiry>(context.step, state_.mutable_stream(), writer_,
                                             *admission_)) {
  // The MQTT coordinator decides many things in one step, and cannot wait for a page.
  const StreamConfig& created_with = stream().config();
  if (context.index.is_paged && created_with.storage == StorageKind::file &&
      created_with.name != mqtt_state::state_stream_name) {
    state_.mutable_stream().saved_messages().pages().enable_paging(
        context.index.cache, [this] { request_index_work(); });
  }
}

StreamHost::~StreamHost() = default;

void StreamHost::begin() {
  if (group() == nullptr) {
    log_.open(stream().config().storage == StorageKind::memory);
  }
  writer_.submit(StreamUpdateEntry{{account().name(), stream().created(), stream().config()}});
  commits_.catch_up();
  if (group() == nullptr) {
    listen();
  }
}

void StreamHost::lead() {
  ensure(log_.may_append(), "the stream leader is the Raft leader");
  if (role_ != StreamRole::follower) {
    return;
  }
  ensure(!is_busy(), "a replica has applied its log before it leads");
  role_ = StreamRole::leader;
  led_since_ = context_.step.wall;
  end_restore();
  commits_.catch_up();
  state_.consumers().begin_serving();
  listen();
  go_on();
}

void StreamHost::follow() {
  if (!has_leader_role()) {
    return;
  }
  ensure(!is_astray(), "the state of a follower matches its log");
  role_ = StreamRole::follower;
  led_since_ = {};
  stop_listening();
  admission_->on_leadership_lost();
  replies_.on_leadership_lost();
  waiters_.clear();
  writer_.cancel_sweep();
  state_.consumers().end_serving();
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
  close();
  writer_.submit(StreamDeletedEntry{});
}

void StreamHost::close() {
  state_.consumers().notify_deleted();
  stop_listening();
  admission_->on_leadership_lost();
  waiters_.clear();
  role_ = StreamRole::closed;
}

void StreamHost::listen() {
  if (stream().config().is_restoring) {
    context_.led_restores.push_back(number_);
    return;
  }
  subscriptions_.subscribe(stream().config(), number_, group() != nullptr, streams().ack_scope);
  configure_sources();
}

void StreamHost::configure_sources() {
  if (sources_ == nullptr && !stream().config().origins().empty()) {
    sources_ = std::make_unique<StreamSources>(context_, *this);
  }
  if (sources_ != nullptr) {
    sources_->configure();
  }
}

void StreamHost::run_sources() {
  if (sources_ == nullptr) {
    return;
  }
  if (serves()) {
    sources_->run();
  } else {
    wake_at(context_.step.now + milliseconds(100));  // a leadership transfer may fail
  }
}

void StreamHost::stop_listening() {
  subscriptions_.clear();
  sources_.reset();
}

void StreamHost::count_interest(const Account& of) const {
  if (&of == &account()) {
    subscriptions_.count_interest();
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
  log_.on_durable(index);
  commits_.on_commit(index);
  writer_.republisher().on_commit(context_, account(), committed());
  replies_.on_commit(index, committed());
  commits_.free_payloads(index);
  if (role_ == StreamRole::draining && log_.is_settled()) {
    save_checkpoint();
  }
  wake_readers();
  if (jobs_.is_waiting() && serves()) {
    jobs_.run();  // before publishers fill the window again
  }
  admission_->drain_queue();
  run_sources();
}

void StreamHost::on_timer() {
  scheduler_.on_timer();
  admission_->on_timer();
  run_sources();
  if (!serves()) {
    if (has_leader_role() && !log_.may_append()) {
      wake_at(context_.step.now + milliseconds(100));  // a leadership transfer may fail
    }
    return;
  }
  if (!waiters_.empty() && !state_.wants_index_pages()) {
    request_index_work();  // they may have missed their page during a leadership transfer
  }
  expiry_->expire();
  if (!is_busy()) {
    jobs_.run();
  }
  for (ConsumerHost* const inactive : state_.consumers().on_timer()) {
    if (is_busy()) {
      state_.consumers().mark_active(inactive->state().number());
      continue;
    }
    advisories().consumer_action(inactive->state(), "delete");
    remove_consumer(*inactive);
  }
  wake_at(std::min({expiry_->next_due(), jobs_.next_due(), state_.consumers().next_due()}));
}

void StreamHost::end_round() {
  write_round();
  // A replicated stream has to drain for a checkpoint, so it waits until the store asks for one.
  if (is_standalone_file() && !is_ended() && !replay_.is_in_batch() && checkpoints_.is_due()) {
    save_checkpoint();
  }
}

void StreamHost::write_round() {
  scheduler_.on_end_round();
  replies_.end_round();
  writer_.write_progress();
  commits_.end_round();
  if (is_busy()) {
    request_index_work();
  } else if (serves()) {
    wake_at(std::min(expiry_->next_due(), jobs_.next_due()));
  }
}

bool StreamHost::wait_for_index(IndexWaiters::Step step, std::uint64_t bytes) {
  if (!is_running_waiters_) {
    step = [this, mark = admission_->mark_queue(), next = std::move(step)] {
      return admission_->has_reached(mark) && next();
    };
  }
  if (!waiters_.add(std::move(step), bytes)) {
    context_.drops.add(account().name(), stream().config().name,
                       "too many requests wait for the stream's index");
    return false;
  }
  return true;
}

bool StreamHost::must_requests_wait() const {
  return is_busy() || (!is_running_waiters_ && admission_->waits_for_index());
}

void StreamHost::run_waiters() {
  is_running_waiters_ = true;
  waiters_.run([this] { return leads() && !is_busy(); });
  is_running_waiters_ = false;
}

void StreamHost::request_index_work() {
  if (!std::exchange(is_index_work_requested_, true)) {
    context_.index.runnable.push_back(number_);
  }
}

bool StreamHost::on_index_rows(std::span<const CheckpointPart> parts) {
  request_index_work();
  return checkpoints_.on_rows(parts);
}

bool StreamHost::continue_index_work(bool is_serving) {
  is_index_work_requested_ = false;
  const bool is_live = is_serving && has_leader_role();
  state_.consumers().set_replaying(!is_live);
  state_.continue_entry();
  const bool is_valid = replay_.continue_backlog();
  state_.consumers().set_replaying(false);
  if (!is_live && log_.is_settled()) {
    commits_.catch_up();
  }
  schedule_drops();
  if (state_.is_deleted()) {
    role_ = StreamRole::closed;
  }
  if (is_valid && is_live && !is_busy() && has_leader_role()) {
    serve_after_wait();
  }
  if ((is_busy() || state_.consumers().is_counting()) && !state_.wants_index_pages()) {
    request_index_work();
  }
  return is_valid;
}

// In this order, because each can make the stream wait again.
void StreamHost::serve_after_wait() {
  if (owes_checkpoint_ || (role_ == StreamRole::draining && log_.is_settled())) {
    save_checkpoint();
  }
  run_waiters();
  if (serves()) {
    writer_.continue_sweep();
  }
  wake_readers();
  if (serves()) {
    expiry_->expire();
  }
  admission_->drain_queue();
  run_sources();
  go_on();  // timers were ignored while it waited
}

void StreamHost::flush_lazy_entries() {
  if (leads()) {
    writer_.flush();
  }
}

void StreamHost::answer(std::string_view reply, std::string_view text) {
  if (reply.empty()) {
    return;
  }
  if (replies_.is_full()) {
    context_.drops.add(account().name(), stream().config().name,
                       "too many replies wait for a commit");
    return;
  }
  writer_.flush();
  replies_.add(reply, text);
}

void StreamHost::configure(StreamConfig config) {
  const bool has_new_subjects =
      config.subjects != stream().config().subjects || stream().config().is_restoring;
  const bool has_new_retention = config.retention != stream().config().retention;
  StreamUpdateEntry entry{{account().name(), stream().created(), std::move(config)}};
  if (feature_level(context_) >= feature::timed_stream_updates) {
    entry.time = stream().stamp(context_.step.wall);
  }
  writer_.submit(entry);
  if (has_new_retention && stream().config().retention == Retention::interest) {
    writer_.remove_unneeded();
  }
  if (serves()) {
    expiry_->expire();
  }
  if (has_new_retention && is_standalone_file()) {
    save_checkpoint();  // ReplicaState::is_logged() has changed for memory consumers
  }
  if (has_new_subjects && leads()) {
    subscriptions_.clear();
    listen();
  } else if (leads()) {
    configure_sources();
  }
  go_on();
}

bool StreamHost::remove_message(std::uint64_t sequence, bool is_erased) {
  if (!stream().messages().has(sequence)) {
    return false;
  }
  writer_.submit(DeletedEntry{sequence, is_erased});
  return true;
}

bool StreamHost::give_up(std::uint64_t sequence) {
  const std::optional<Instant> again_at = damaged_.wait_for(sequence, leads());
  if (again_at.has_value()) {
    wake_at(*again_at);
  }
  return !again_at.has_value();
}

ConsumerHost& StreamHost::add_consumer(std::string name, ConsumerConfig config) {
  const std::uint32_t number = state_.consumers().last_number() + 1;
  writer_.put_consumer({number, std::move(name), context_.step.wall, std::move(config)});
  return *find_consumer(number);
}

void StreamHost::configure_consumer(ConsumerHost& consumer, ConsumerConfig config) {
  const Consumer& current = consumer.state();
  writer_.put_consumer({current.number(), current.name(), current.created(), std::move(config)});
  consumer.pump();
}

void StreamHost::remove_consumer(ConsumerHost& consumer) {
  consumer.end();
  writer_.delete_consumer(consumer.state());
}

bool StreamHost::restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts,
                         std::span<const DeferredPart> deferred) {
  const bool is_valid = checkpoints_.restore(checkpoint, parts, deferred);
  commits_.catch_up();
  return is_valid;
}

bool StreamHost::apply(const StoredEntry& entry) {
  state_.consumers().set_replaying(true);
  checkpoints_.note_replayed(entry.bytes.size());
  const bool is_valid = log_.take(entry.index) && replay_.replay(entry);
  state_.consumers().set_replaying(false);
  commits_.catch_up();
  schedule_drops();
  if (is_busy()) {
    request_index_work();
  }
  if (state_.is_deleted()) {
    role_ = StreamRole::closed;
  }
  return is_valid;
}

void StreamHost::unpin_below(std::uint64_t sequence) {
  state_.unpin_below(sequence);
  schedule_drops();
}

void StreamHost::schedule_drops() {
  if (!state_.released().dropped.empty()) {
    scheduler_.request_end_round();
  }
}

void StreamHost::end_restore() {
  schedule_drops();
  if (replay_.is_in_batch()) {
    writer_.append(BatchDroppedEntry{});
    replay_.drop_batch();
  }
  if (group() == nullptr &&
      (replay_.end_unlogged_consumers() || !state_.consumers().in_memory().empty())) {
    writer_.submit(MemoryConsumersLostEntry{});
  }
}

void StreamHost::skip_to(std::uint64_t index) {
  if (log_.is_settled()) {
    log_.take(index);
  }
}

bool StreamHost::is_ready_for_checkpoint() const {
  return !is_busy() &&
         (!state_.consumers().is_counting() || feature_level(context_) >= feature::paged_index);
}

void StreamHost::save_checkpoint() {
  ensure(!replay_.is_in_batch(), "a checkpoint has whole batches");
  owes_checkpoint_ = group() == nullptr && !is_ready_for_checkpoint();
  if (owes_checkpoint_) {
    return;
  }
  if (group() != nullptr) {
    flush_lazy_entries();
    writer_.write_progress();
    if (!log_.is_settled() || !is_ready_for_checkpoint()) {
      role_ = has_leader_role() ? StreamRole::draining : role_;
      return;
    }
  }
  if (role_ == StreamRole::draining) {
    role_ = StreamRole::leader;
    go_on();  // timers were ignored while it drained
  }
  write_round();
  checkpoints_.save();
}

}  // namespace rubus
