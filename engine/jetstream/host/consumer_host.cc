#include "engine/jetstream/host/consumer_host.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/links/peer_links.h"
#include "engine/stream/publish_headers.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

// Whether deliveries may pass their ack deadline here. A successor may have confirmed their acks,
// or would announce the exhausted ones again because this leader can no longer log them.
bool may_time_out(StreamReplica& home) {
  return home.serves() && !home.is_paused() && !home.replies().may_be_deposed();
}

// The relays need this long to send what they have held.
constexpr Duration held_requests_within = seconds(1);

// The next leader continues a longer one, or abandoned consumers would pile up to their limit.
constexpr Duration idle_time_min = seconds(1);

// Includes one pending message.
constexpr std::uint64_t consumer_fixed_bytes = 3328;

void add_pin_header(BlockPool& pool, MessageFeed::Ready& ready, std::string_view id) {
  MessageView& message = ready.message;
  const std::string headers = set_header(message.headers(), "Nats-Pin-Id", id);
  std::string text(message.subject);
  text.append(headers).append(message.body.substr(message.header_size));
  ready.bytes = Slice::copy_of(pool, text);
  message.subject = ready.bytes.view().substr(0, message.subject.size());
  message.body = ready.bytes.view().substr(message.subject.size());
  message.header_size = static_cast<std::uint32_t>(headers.size());
}

}  // namespace

ConsumerHost::ConsumerHost(JetStreamContext& context, StreamReplica& home, ConsumerAgenda& agenda,
                           std::shared_ptr<Consumer> consumer)
    : context_(context),
      home_(home),
      agenda_(agenda),
      consumer_(std::move(consumer)),
      begins_at_(home.log().last()),
      pulls_(context, home.account(), *consumer_),
      push_(context, home.streams(), home.stream(), *consumer_) {
  on_configured();
}

void ConsumerHost::record_and_await_commit(const ConsumerEvent& event) {
  acks_.record(event);
  home_.flush_lazy_entries();
  begins_at_ = home_.log().last();
}

// ---- requests -----------------------------------------------------------------------------------

void ConsumerHost::note_activity() {
  if (config().inactive_threshold > Duration()) {
    const bool was_suspended = inactivity_.is_suspended(now());
    inactivity_.on_activity(now(), has_client());
    if (was_suspended) {
      wake_at(inactivity_.next_check(config().inactive_threshold));
    }
  }
}

// A client is ready for a message. See ADR 181.
void ConsumerHost::note_search() {
  if (!consumer_->has_next() && !consumer_->unread().is_counting() &&
      consumer_->pending().room() > 0 && !is_paused()) {
    searched_to_ = home_.committed();
  }
}

// A work queue's earlier messages are unprocessed, and a copy needs all of them.
void ConsumerHost::skip_searched() {
  const std::uint64_t last = std::exchange(searched_to_, 0);
  if (last >= consumer_->unread().next_sequence() && !config().feeds_stream() &&
      home_.stream().config().retention != Retention::workqueue &&
      feature_level(context_) >= feature::searched_positions) {
    acks_.record({ConsumerEvent::Kind::searched, last});
  }
}

void ConsumerHost::ask(std::string_view body, std::string_view reply) {
  if (may_time_out(home_)) {
    consumer_->pending().collect_due(now());
  }
  feed_.on_pull(pulls_.empty());
  if (pulls_.add(body, reply)) {
    note_search();
    if (endless_ != nullptr) [[unlikely]] {
      endless_->on_pull(reply);
    }
  }
  note_activity();
  if (config().priority_policy != PriorityPolicy::prioritized) {
    return pump();
  }
  // So that pulls that arrive together compete by their priority.
  agenda_.activate(consumer_->number());
  feed_.retry_after({});
}

void ConsumerHost::on_ack(const AckSubject& subject, const Ack& ack, std::string_view reply) {
  note_activity();
  // Otherwise every message that a client can take has been delivered, or will be by a commit, a
  // read or a timer, and this acknowledgement changes nothing about that.
  const bool has_demand = config().is_push() || !pulls_.empty();
  const bool may_allow_delivery = ack.kind != AckKind::done || consumer_->pending().room() == 0 ||
                                  (has_demand && feed_.may_wait_for_ack()) || mover_ != nullptr;
  if (!acks_.on_ack(subject, ack)) {
    return;
  }
  if (ack.kind == AckKind::next) {
    ask(ack.detail, reply);
    return;
  }
  home_.answer(reply, {});
  if (may_allow_delivery) {
    pump();
  } else {
    feed_.on_acknowledged();
  }
}

void ConsumerHost::resume_timeout(std::uint64_t sequence) {
  if (consumer_->pending().resume_timeout(sequence)) {
    wake_at(consumer_->pending().next_due());
  }
}

void ConsumerHost::on_flow_answer(std::string_view subject, std::string_view headers) {
  if (!push_.on_flow_reply(subject)) {
    return;
  }
  if (config().ack_policy == AckPolicy::flow_control && !headers.empty()) {
    const std::uint64_t stored =
        parse_unsigned(header_value(headers, "Nats-Last-Stream")).value_or(0);
    home_.writer().record_ack(*consumer_, std::min(stored, consumer_->delivered().stream));
  }
  pump();
}

void ConsumerHost::update(ConsumerConfig changed) {
  const bool has_new_filter = !changed.has_filter_of(config());
  if (changed.deliver_subject != config().deliver_subject && !changed.is_sourcing) {
    push_.reset_flow();
    for (const PendingMessage& message : saved_position(*consumer_).pending) {
      if (!message.nak_delay.has_value() && changed.ack_policy != AckPolicy::flow_control &&
          !consumer_->leaving().contains(message.sequence)) {
        acks_.record({ConsumerEvent::Kind::nak, message.sequence});  // its subscriber is gone
      }
    }
  }
  if (has_new_filter || changed.settings.order_by != config().settings.order_by) {
    feed_.forget_order();
  }
  if (changed.settings.dead_letter != config().settings.dead_letter) {
    mover_.reset();
  }
  if (has_new_filter) {
    skip_searched();
  }
  const bool has_new_pause = changed.pause_until != config().pause_until;
  home_.writer().put_consumer(
      {consumer_->number(), consumer_->name(), consumer_->created(), std::move(changed)});
  if (has_new_filter && config().deliver_policy == DeliverPolicy::last_per_subject &&
      feature_level(context_) >= feature::reselections) {
    record_and_await_commit({ConsumerEvent::Kind::reselected});
  }
  on_configured();
  pump();
  if (has_new_pause) {
    home_.advisories().consumer_pause(*consumer_);
  }
  if (has_new_filter && logs_events()) {
    acks_.record({ConsumerEvent::Kind::filter_changed});
    pump();  // an interest stream has removed pending messages that the filter excludes
  }
}

void ConsumerHost::reset(std::uint64_t sequence) {
  ensure(logs_events(), "every replica can apply a reset");
  const bool selects = config().deliver_policy == DeliverPolicy::last_per_subject &&
                       feature_level(context_) >= feature::selecting_resets;
  record_and_await_commit({ConsumerEvent::Kind::reset, sequence,
                           selects ? ConsumerEvent::selects_last_per_subject : 0});
  push_.reset_flow();
  feed_.pacer() = Pacer();
  searched_to_ = 0;
  on_configured();
}

void ConsumerHost::skip_to_start_sequence() {
  if (consumer_->unread().next_sequence() < config().start_sequence &&
      consumer_->delivered().consumer == 0 && logs_events()) {
    reset(config().start_sequence);
  }
}

void ConsumerHost::redrive(std::uint64_t sequence, std::string_view bytes) {
  record_and_await_commit({ConsumerEvent::Kind::redriven, sequence,
                           static_cast<std::int64_t>(home_.stream().last_sequence()), bytes});
}

void ConsumerHost::unpin(std::string_view group, std::string_view reason) {
  home_.advisories().unpinned(*consumer_, group, reason);
  pulls_.unpin();
}

// ---- life cycle ---------------------------------------------------------------------------------

void ConsumerHost::on_configured() {
  constexpr std::int64_t default_burst = std::int64_t{1} << 20U;
  std::int64_t burst = home_.stream().config().max_message_size;
  burst = burst > 0 ? burst : context_.step.options->limits.max_payload;
  feed_.pacer().configure(config(), static_cast<std::uint64_t>(burst > 0 ? burst : default_burst));
  pulls_.on_configured();
  push_.restart_heartbeat();
  note_activity();
  was_paused_ = is_paused();
}

void ConsumerHost::begin_serving() {
  searched_to_ = 0;
  on_configured();
  bool has_vouched = false;
  if (PackReader reader(consumer_->handover()); !reader.is_done()) {
    pulls_.read_pin(reader);
    feed_.pacer().read(reader, now());
    if (const Duration idle = nanoseconds(static_cast<std::int64_t>(reader.number()));
        idle > Duration() && !has_client()) {
      inactivity_.on_activity(now() - std::min(idle, config().inactive_threshold), false);
    }
    has_vouched = !reader.is_done() && reader.number() == 1;
  }
  if (!consumer_->endless_pulls().empty()) {
    endless_ = std::make_unique<EndlessPulls>(context_, home_, *consumer_, pulls_);
  }
  if (home_.log().has_followers()) {
    push_.take_over(has_vouched);
    on_resume();
  }
  feed_.first_values().restart_timer();
  agenda_.activate(consumer_->number());
}

// The relays have yet to send the acks and pull requests that they held.
void ConsumerHost::on_resume() {
  postpone_deadlines(held_requests_within);
  if (endless_ != nullptr) {
    endless_->on_resume();
  }
}

void ConsumerHost::postpone_deadlines(Duration by) {
  consumer_->pending().postpone_timeouts(now() + by);
  inactivity_.postpone(now() + by);
  pulls_.postpone_unpinning(now() + by);
}

void ConsumerHost::take_pulls(std::vector<WaitingPull>& taken) {
  if (endless_ != nullptr) {
    endless_->on_taking_pulls();
  }
  pulls_.take_all(taken,
                  home_.is_paused() && feature_level(context_) >= feature::consumer_handover);
}

void ConsumerHost::hand_over() {
  if (home_.leads()) {
    repeat_lost_deliveries(UINT64_MAX);
  }
  const bool is_paced = config().rate_limit > 0 || config().replay_policy == ReplayPolicy::original;
  const Duration idle =
      config().inactive_threshold > Duration() ? inactivity_.idle_time(now()) : Duration();
  if ((is_paced || !pin().id.empty() || idle >= idle_time_min || push_.must_vouch()) &&
      home_.leads() && feature_level(context_) >= feature::consumer_handover) {
    std::string state;
    PackWriter writer(state);
    pulls_.write_pin(writer);
    feed_.pacer().write(writer, now());
    writer.number(static_cast<std::uint64_t>(idle.nanoseconds));
    writer.number(push_.must_vouch() ? 1 : 0);
    acks_.record({ConsumerEvent::Kind::handed_over, 0, 0, state});
    agenda_.activate(consumer_->number());  // pump() withdraws it if the transfer fails
  }
}

void ConsumerHost::end() {
  pulls_.end_all("409 Consumer Deleted", false);
  if (mover_ != nullptr) {
    mover_->on_consumer_deleted();
  }
}

void ConsumerHost::end_serving() {
  acks_.announce_given_up();
  feed_.forget_order();
  mover_.reset();
  endless_.reset();
  consumer_->pending().resume_all_timeouts();
  link_ = {};
  pulls_.end_all("409 Leadership Change", false);
  set_unheard(false);
  push_.reset_flow();
  feed_.pacer() = Pacer();
}

void ConsumerHost::shut_down() {
  acks_.announce_given_up();
  pulls_.end_all("409 Server Shutdown", true);
  is_shut_down_ = true;
}

void ConsumerHost::set_unheard(bool is_unheard) {
  if (std::exchange(is_unheard_, is_unheard) == is_unheard) {
    return;
  }
  const UnboundConsumers::Key key{home_.number(), consumer_->number()};
  if (is_unheard) {
    context_.unheard.add(home_.account(), key, *this);
  } else {
    context_.unheard.remove(home_.account(), key);
  }
}

void ConsumerHost::look_for_listeners() {
  if (has_client()) {
    note_activity();
    agenda_.activate(consumer_->number());
    home_.go_on();
  }
}

bool ConsumerHost::is_paused() const {
  return config().pause_until.has_value() && *config().pause_until > context_.step.wall;
}

// Its pull requests wait at the relays, its acks wait here, or its subscription was lost with a
// silent link.
bool ConsumerHost::may_have_unseen_client() const {
  const std::optional<Instant> silent_at = context_.accounts.links().silent_at();
  return home_.is_paused() || consumer_->pending().has_held_acks() ||
         (silent_at >= hosted_at_ && silent_at > now() - seconds(60));
}

Instant ConsumerHost::next_due() const {
  const Instant due =
      std::min({push_.next_due(), pulls_.next_due(), consumer_->pending().next_due(),
                feed_.next_due(), mover_ == nullptr ? Instant::never() : mover_->next_due(),
                endless_ == nullptr ? Instant::never() : endless_->next_due(),
                inactivity_.next_check(config().inactive_threshold)});
  if (!is_paused()) {
    return was_paused_ ? now() : due;
  }
  // Within an hour, because the wall clock may be set.
  return std::min(due, now() + std::min(*config().pause_until - context_.step.wall, seconds(3600)));
}

bool ConsumerHost::on_timer() {
  if (is_shut_down_) {
    return true;
  }
  if (may_time_out(home_)) {
    consumer_->pending().collect_due(now());
  }
  pulls_.on_timer();
  if (push_.next_due() <= now() && is_bound() && push_.is_window_open()) {
    note_search();
  }
  push_.on_timer();
  if (home_.is_paused()) {
    pulls_.postpone_unpinning(now() + held_requests_within);
  }
  if (pulls_.pin_expires() <= now()) {
    unpin(pin().group, "timeout");
  }
  if (was_paused_ && !is_paused()) {
    was_paused_ = false;
    home_.advisories().consumer_pause(*consumer_);
  }
  const bool may_be_deposed = home_.replies().may_be_deposed();  // clients may be at a successor
  if (may_be_deposed || may_have_unseen_client()) {
    inactivity_.postpone(now() + held_requests_within);
  }
  const bool has_letters = !consumer_->leaving().empty() || consumer_->deferred().copies() > 0;
  // No client can reach a consumer whose account has lost JetStream.
  const bool is_kept = has_client() || has_letters || !home_.streams().is_enabled;
  const bool is_used = config().inactive_threshold <= Duration() ||
                       !inactivity_.has_expired(*consumer_, now(), is_kept) || may_be_deposed;
  pump();
  return is_used;
}

// Not to a push consumer: nats.js would end a listing, and a mirror would seem to have caught up.
void ConsumerHost::keep_pulls_informed() {
  if (!is_shut_down_) {
    pulls_.on_timer();
    wake_at(pulls_.next_status_due());
  }
}

void ConsumerHost::wake_at(Instant due) {
  agenda_.activate_at(consumer_->number(), due);
  home_.wake_at(due);
}

void ConsumerHost::log_endless_pulls() {
  if (endless_ == nullptr && home_.log().has_followers() &&
      feature_level(context_) >= feature::endless_pulls) {
    endless_ = std::make_unique<EndlessPulls>(context_, home_, *consumer_, pulls_);
  }
  if (endless_ != nullptr) {
    endless_->run();
    if (endless_->is_finished()) {
      endless_.reset();
    }
  }
}

// ---- status -------------------------------------------------------------------------------------

std::uint64_t ConsumerHost::count_memory() {
  return consumer_fixed_bytes + consumer_->memory_bytes() + feed_.count_memory() +
         (mover_ == nullptr ? 0 : mover_->memory_bytes()) +
         (endless_ == nullptr ? 0 : endless_->memory_bytes());
}

std::uint64_t ConsumerHost::estimate_memory(const ConsumerConfig& config, const Stream& stream) {
  const std::uint64_t listed =
      may_list_all_subjects(config) ? stream.messages().subjects().size() : 0;
  return consumer_fixed_bytes + consumer_config_bytes(config) +
         listed * InitialSequences::typical_bytes_each;
}

Duration ConsumerHost::overdue() {
  const auto is_client_ready = [this] {
    return config().is_push() ? push_.is_window_open() && is_bound() &&
                                    !context_.delivery.is_filling(push_.subscribers())
                              : pulls_.readiness() == PullQueue::Readiness::ready;
  };
  return feed_.overdue(home_.leads() && consumer_->has_next() && consumer_->pending().room() > 0 &&
                       !is_paused() && is_client_ready());
}

// ---- delivery -----------------------------------------------------------------------------------

// A paused stream's consumers set no deadline, so they must be visited if the transfer fails.
bool ConsumerHost::is_idle() const {
  const bool lacks_client = is_unheard_ || (!config().is_push() && pulls_.empty());
  return (lacks_client || !consumer_->has_next()) && consumer_->unread().displaced().empty() &&
         !feed_.is_delayed() && home_.serves() && !home_.is_paused() &&
         home_.log().durable() >= begins_at_ && (mover_ == nullptr || consumer_->leaving().empty());
}

void ConsumerHost::pump() {
  if (!home_.serves() || home_.is_paused() || is_shut_down_) {
    agenda_.activate(consumer_->number());
    if (home_.leads() && !is_shut_down_) {
      wake_at(pulls_.next_status_due());
    }
    return;
  }
  skip_to_start_sequence();  // in case the previous leader logged only the creation
  if (!consumer_->handover().empty()) {
    acks_.record({ConsumerEvent::Kind::handed_over});  // outdated for any later leader
  }
  if (!config().settings.dead_letter.empty() && mover_ == nullptr) {
    mover_ = std::make_unique<DeadLetterMover>(context_, home_, *consumer_);
  }
  if (mover_ != nullptr) {
    mover_->record_confirmed();
  }
  feed_.begin_round();
  if (home_.log().durable() >= begins_at_) {
    if (repeat_lost_deliveries(JetStreamContext::handed_out_max)) {
      feed_.retry_after({});
    } else if (!is_paused()) {
      config().is_push() ? pump_push() : pump_pulls();
    }
    // At max_ack_pending a no_wait request stays until acknowledgements or its heartbeat are due.
    if (is_paused() || (!feed_.is_delayed() && consumer_->pending().room() > 0)) {
      pulls_.end_no_wait_requests();
    }
  }
  acks_.announce_given_up();
  if (mover_ != nullptr) {
    mover_->run();
  }
  feed_.end_round();
  if (pulls_.take_new_endless() || endless_ != nullptr) [[unlikely]] {
    log_endless_pulls();
  }
  set_unheard((config().is_push() || !pulls_.empty()) && !has_client());
  if (!is_idle()) {
    agenda_.activate(consumer_->number());
  }
  Instant due = next_due();
  if (due <= now() && home_.replies().may_be_deposed()) {
    due = now() + milliseconds(20);
  }
  wake_at(due);
}

// An idle consumer must log its lost deliveries too, or a crash of this leader would hide them.
void ConsumerHost::on_links_changed() {
  if (link_.has_carried_any()) {
    wake_at(now());
  }
}

bool ConsumerHost::repeat_lost_deliveries(std::uint64_t count_max) {
  return config().ack_policy == AckPolicy::all &&
         link_.repeat_lost(context_.accounts.links(), *consumer_, acks_, count_max);
}

[[gnu::always_inline]] inline void ConsumerHost::deliver(const MessageFeed::Ready& ready,
                                                         const MatchResult& subscribers,
                                                         std::string_view target) {
  if (config().ack_policy == AckPolicy::all) {
    link_.on_delivered(subscribers, ready.next.sequence);
  }
  feed_.deliver(ready, subscribers, target);
}

void ConsumerHost::pump_pulls() {
  pulls_.on_timer();  // the client of an expired request may no longer wait for its messages
  // Checked first, because a message that cannot be delivered might be read again and again.
  if (pulls_.readiness() == PullQueue::Readiness::ready) {
    for (MessageFeed::Ready ready;;) {
      if (pulls_.empty() || !feed_.find_next(ready, &pulls_)) {
        return;
      }
      PullQueue::Pull* const pull = pulls_.select(ready.size);
      if (pull == nullptr) {
        break;
      }
      if (config().priority_policy == PriorityPolicy::pinned_client) {
        if (pulls_.pin_if_needed(*pull)) {
          home_.advisories().pinned(*consumer_, pin().group, pin().id);
        }
        add_pin_header(context_.step.pool, ready, pin().id);
      }
      deliver(ready, pulls_.subscribers(*pull), pull->reply);
      pulls_.on_delivered(ready.size);
      note_activity();
    }
  }
  if (consumer_->has_next() && pulls_.readiness() != PullQueue::Readiness::none) {
    feed_.wait_for_slow_client();
  }
}

void ConsumerHost::pump_push() {
  if (!is_bound()) {
    return;
  }
  if (is_unheard_ && !config().feeds_stream()) {
    feed_.on_pull(true);  // a first subscription is like a first pull
  }
  inactivity_.on_activity(now(), true);
  while (push_run() && is_bound()) {
  }
}

// Delivers to the present subscribers. True if it stopped because subscriptions have changed, as
// they do when a delivery is the last that a subscriber asked for.
bool ConsumerHost::push_run() {
  const SubjectIndex& index = home_.account().index();
  const std::uint64_t changes = index.changes();
  const MatchResult& subscribers = push_.subscribers();
  for (MessageFeed::Ready ready; push_.is_window_open() && index.changes() == changes;) {
    if (context_.delivery.is_filling(subscribers)) {
      feed_.wait_for_slow_client();
      return false;
    }
    if (!feed_.find_next(ready, nullptr)) {
      return false;
    }
    // find_next() can publish an advisory, which can end a subscription too.
    deliver(ready, index.changes() == changes ? subscribers : push_.subscribers(),
            config().deliver_subject);
    push_.on_delivered(static_cast<std::uint64_t>(ready.size));
  }
  return push_.is_window_open();
}

}  // namespace rubus
