#include "engine/jetstream/mqtt/gateway/link_subscriptions.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/mqtt/gateway/provisional.h"
#include "engine/jetstream/mqtt/gateway/verdict_text.h"
#include "engine/mqtt_state/live_copy.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration retained_gap_max = seconds(2);

}  // namespace

void LinkSubscriptions::set_listening(bool is_wanted) {
  context_.listeners -= std::exchange(is_listening_, is_wanted) ? 1U : 0U;
  context_.listeners += is_wanted ? 1U : 0U;
}

void LinkSubscriptions::open(bool is_persistent, const std::vector<StateSubscription>& stored) {
  const auto is_live = [](const StateSubscription& each) { return each.qos == 0; };
  is_persistent_ = is_persistent;
  has_queue_ = !std::ranges::all_of(stored, is_live);
  has_no_local_ = has_no_local_ || std::ranges::any_of(stored, &StateSubscription::no_local);
  set_listening(std::ranges::any_of(stored, is_live));
}

bool LinkSubscriptions::needs_commit(const Action& action) const {
  const auto* const request = std::get_if<Subscribe>(&action);
  return is_persistent_ && !context_.may_acknowledge_from_memory() &&
         (request == nullptr ? std::holds_alternative<Unsubscribe>(action)
                             : request->subscription.qos > 0);
}

void LinkSubscriptions::submit(const Action& action, bool is_local,
                               std::optional<Verdict> verdict) {
  PendingCommand* answered = &commands_.submit(action, verdict);
  if (is_local && unanswered_ == 0 && !needs_commit(action)) {
    answered->is_answered = true;
    answered = &commands_.push(context_.local_commands, action);
    answered->is_answered = true;
    answered->verdict = verdict;
  } else if (!std::holds_alternative<FetchRetained>(action)) {
    ++unanswered_;
  }
  if (std::holds_alternative<Subscribe>(action) && !verdict.has_value()) {
    answered->sync_round = context_.route_sync.request();
  }
}

void LinkSubscriptions::subscribe(const StateSubscription& subscription, bool sends_retained,
                                  bool is_local) {
  if (sends_retained && fetches_.is_full()) {
    submit(Subscribe{subscription}, is_local, Verdict::too_many_fetches);
    return;
  }
  if (sends_retained && !is_persistent_ && !is_listening_ && !is_local) {
    release_at_ = context_.step.now + retained_gap_max;
    client_->defer_live_messages(true);
  }
  const bool is_queued = is_persistent_ && subscription.qos > 0;
  has_queue_ = has_queue_ || is_queued;
  set_listening(is_listening_ || (!subscription.is_shared && !is_queued));
  submit(Subscribe{subscription}, is_local);
  has_no_local_ = has_no_local_ || subscription.no_local;
  if (sends_retained) {
    fetches_.forget_own();  // it asks for them
    if (fetches_.unfinished().empty()) {
      publishes_wait_until_ = context_.step.now + retained_gap_max;
    }
    submit(fetches_.add(subscription), is_local);
  }
}

void LinkSubscriptions::unsubscribe(std::string_view filter, bool is_local) {
  fetches_.cancel(filter);
  submit(Unsubscribe{filter}, is_local);
}

bool LinkSubscriptions::refresh_retained(Refresh scope) {
  if (fetches_.is_full()) {
    return false;
  }
  for (const StateSubscription& subscription : client_->retained_subscriptions()) {
    if (commands_.is_holding() && fetches_.has(subscription.filter) &&
        !fetches_.has_corrections()) {
      continue;  // that fetch has not begun
    }
    if (scope == Refresh::unordered) {
      correct_unordered(subscription);
    } else if (scope == Refresh::all || subscription.qos == 0) {
      commands_.submit(fetches_.add(subscription));
    }
  }
  return true;
}

void LinkSubscriptions::correct_unordered(StateSubscription subscription) {
  const std::optional<std::vector<std::string_view>> subjects =
      context_.live.find_unordered(subscription.subject);
  if (subjects.has_value() && subjects->empty()) {
    return;
  }
  // A queue takes all that the filter matches, and this gateway cannot select from it.
  if (!subjects.has_value() || (is_persistent_ && subscription.qos > 0) ||
      context_.step.memory.is_loaded()) {
    commands_.submit(fetches_.add(subscription));
    return;
  }
  subscription.qos = 0;  // like the copies that it corrects
  commands_.submit(fetches_.add_correction(subscription, *subjects));
}

void LinkSubscriptions::on_outcome(StateResult result) {
  --unanswered_;
  client_->on_subscription_changed(result);
}

void LinkSubscriptions::on_mode_changed() {
  has_left_one_ = false;
  if (context_.is_degraded) {
    release_live_messages();
  }
}

// Later fetches do not prolong the wait, because a client may never stop subscribing.
void LinkSubscriptions::on_progress(const FetchProgress& progress) {
  if (defers_live_messages() && awaited_fetches_ == 0) {
    awaited_fetches_ = static_cast<std::uint32_t>(fetches_.unfinished().size());
  }
  fetches_.on_progress(progress);
  wake_publisher();
  if (!progress.next.has_value() && progress.number >= awaited_fetches_) {
    release_live_messages();
  } else if (defers_live_messages()) {
    release_at_ = context_.step.now + retained_gap_max;
  }
}

Instant LinkSubscriptions::poll() {
  if (release_at_ <= context_.step.now) {
    release_live_messages();
  }
  if (!fetches_.unfinished().empty()) {
    wake_publisher();
  }
  return wake_at();
}

Instant LinkSubscriptions::wake_at() const {
  const bool may_wait = !fetches_.unfinished().empty() && context_.step.now < publishes_wait_until_;
  return may_wait ? std::min(release_at_, publishes_wait_until_) : release_at_;
}

void LinkSubscriptions::wake_publisher() const {
  if (client_ != nullptr) {
    client_->on_link_progress();
  }
}

void LinkSubscriptions::release_live_messages() {
  if (std::exchange(release_at_, Instant::never()) != Instant::never() && client_ != nullptr) {
    client_->defer_live_messages(false);
  }
}

bool LinkSubscriptions::answer_early(const PendingCommand& pending, const Action& action) {
  const auto* const fetch = std::get_if<FetchRetained>(&action);
  if (client_ == nullptr || (fetch == nullptr && !std::holds_alternative<Subscribe>(action) &&
                             !std::holds_alternative<Unsubscribe>(action))) {
    return false;
  }
  if (!pending.is_answered) {
    has_left_one_ = has_left_one_ || needs_commit(action);
    if (has_left_one_) {
      return false;
    }
    unanswered_ -= fetch == nullptr ? 1U : 0U;
  }
  if (fetch != nullptr) {
    send_unstored_retained(context_, fetch->subscription, client_);
  } else {
    client_->on_subscription_changed(describe(pending.verdict.value_or(Verdict::done)).first);
  }
  return true;
}

bool LinkSubscriptions::is_delivered_by_state(const PublishCommand& publish) const {
  return read_stored_mark(context_.step, context_.account, publish).sessions;
}

// Not if the client has received another value since, which the backfill has to replace.
bool LinkSubscriptions::is_own_backfill(const PublishCommand& publish,
                                        ConnectionNumber number) const {
  const UnstoredRetained::Entry* const entry = context_.unstored.find(publish.subject);
  return entry != nullptr && entry->publisher == number &&
         fetches_.is_own(
             publish.subject,
             publish.body.substr(publish.header_size, publish.total_size - publish.header_size));
}

bool LinkSubscriptions::takes_live_copy(const PublishCommand& publish, ConnectionNumber number,
                                        bool is_local) {
  if (context_.live.is_delivering()) {
    // Such a message would pass for its topic's latest. The retained messages cover it instead.
    const bool precedes_listing = defers_live_messages() && context_.may_miss_next_live;
    return !precedes_listing && !context_.live.is_queued_for(number) &&
           !(has_no_local_ && is_own_backfill(publish, number));
  }
  const StoredFor mark = read_stored_mark(context_.step, context_.account, publish);
  // The coordinator's copy may still come, and only QoS 0 is exempt from exactly-once delivery.
  if (mark.is_ordered && !(is_local && publish.body.starts_with(qos_0_headers))) {
    return false;
  }
  is_copy_unordered_ = mark.is_ordered || mark.is_provisional;
  return true;
}

void LinkSubscriptions::on_live_retained(std::string_view subject, std::string_view payload) {
  fetches_.forget_own(subject);
  const bool is_direct = !context_.live.is_delivering();
  if (is_direct && is_copy_unordered_) {
    context_.live.note_unordered(subject);
  } else if (is_direct || defers_live_messages()) {
    fetches_.on_live_retained(subject, payload, defers_live_messages());
  }
}

}  // namespace rubus::mqtt_state
