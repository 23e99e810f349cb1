#include "engine/jetstream/host/consuming/ordered_delivery.h"

#include <algorithm>
#include <limits>

#include "engine/jetstream/host/stream_replica.h"

namespace rubus {

namespace {

std::string_view subject_of_copy(const DeferredMessages::Copy& copy) {
  return read_message(copy.bytes).value_or(MessageView()).subject;
}

}  // namespace

OrderedDelivery::OrderedDelivery(JetStreamContext& context, StreamReplica& home, Consumer& consumer)
    : context_(context),
      home_(home),
      consumer_(consumer),
      keys_(read_order_tokens(consumer.config().settings.order_by).value_or(0),
            context.step.table_seed) {
  consumer_.set_key_order(&keys_);
}

OrderedDelivery::~OrderedDelivery() {
  consumer_.set_key_order(nullptr);
  for (const std::uint64_t sequence : keys_.postponed()) {
    resume_redelivery(sequence);
  }
}

// Puts a due message that was taken out of the redelivery queue back.
void OrderedDelivery::resume_redelivery(std::uint64_t sequence) {
  if (!consumer_.leaving().contains(sequence)) {
    consumer_.pending().requeue(sequence);
  }
}

void OrderedDelivery::follow_commits() {
  is_resting_ = false;
  keys_.seal(home_.commit_mark());
  for (auto mark = keys_.oldest_mark(); mark.has_value() && home_.is_committed(*mark);
       mark = keys_.oldest_mark()) {
    keys_.release_oldest();
  }
  for (const std::uint64_t sequence : keys_.take_resumed()) {
    resume_redelivery(sequence);
  }
}

void OrderedDelivery::request_commit() {
  keys_.seal(home_.commit_mark());
  if (!awaits_commit() || !home_.serves()) {
    return;
  }
  home_.writer().flush_after_round();
  if (home_.is_committed(keys_.oldest_mark().value_or(0))) {
    home_.go_on();  // the steps of an unlogged consumer bring no commit
  }
}

bool OrderedDelivery::has_work_left() {
  if (context_.handed_out >= JetStreamContext::handed_out_max) {
    home_.go_on();
    return false;
  }
  ++context_.handed_out;
  return true;
}

// Finds the keys of what is pending or held back. Returns false if it has to continue later.
bool OrderedDelivery::complete_keys(bool may_release) {
  constexpr std::uint64_t none = std::numeric_limits<std::uint64_t>::max();
  const MessageTable& messages = home_.stream().messages();
  const SortedSet<std::uint64_t>& held = consumer_.deferred().held();
  for (std::optional<std::uint64_t>& from = keys_.incomplete_from(); from.has_value();) {
    const auto next_held = held.lower_bound(*from);
    const std::uint64_t pending = consumer_.pending().first_from(*from).value_or(none);
    const std::uint64_t sequence = std::min(pending, next_held == held.end() ? none : *next_held);
    if (sequence == none) {
      from.reset();
      keys_.block_all();  // it does not know the keys of what has ended but is not committed
      follow_commits();
      break;
    }
    const DeferredMessages::Copy* const copy = consumer_.deferred().find_copy(sequence);
    if (!has_work_left() || (copy == nullptr && !messages.load(sequence, Prefetch::later))) {
      return false;
    }
    from = sequence + 1;
    if (copy == nullptr && !messages.has(sequence)) {
      continue;
    }
    const std::string_view subject =
        copy != nullptr ? subject_of_copy(*copy) : messages.subject_of(sequence).name();
    if (sequence == pending) {
      keys_.add_inherited(sequence, keys_.key_of(subject));
    } else if (consumer_.filter().matches(subject)) {
      keys_.add_waiting(sequence, subject, {sequence, 0});
    } else if (may_release) {
      home_.writer().record_event(consumer_, {ConsumerEvent::Kind::released, sequence});
    } else {
      from = sequence;
      return false;
    }
  }
  return true;
}

// A redriven copy joins the line of its key behind every message that was stored before it.
bool OrderedDelivery::add_copies_before(std::uint64_t sequence) {
  const auto& queued = consumer_.deferred().queued_copies();
  if (queued.empty()) {
    return false;
  }
  const std::uint64_t last = keys_.last_copy();
  for (auto at = queued.upper_bound(last); at != queued.end(); ++at) {
    const DeferredMessages::Copy& copy = *consumer_.deferred().find_copy(at->second);
    if (copy.position >= sequence) {
      break;
    }
    keys_.add_waiting(at->second, subject_of_copy(copy), {copy.position, copy.number});
  }
  return keys_.last_copy() != last;
}

bool OrderedDelivery::update_keys() {
  if (!keys_.incomplete_from().has_value()) {
    return true;
  }
  if (consumer_.unread().is_counting() || home_.is_busy() || !complete_keys(false)) {
    return false;
  }
  add_copies_before(consumer_.unread().first());
  return true;
}

// However short memory is, a few blocked keys do not stop the others at once.
bool OrderedDelivery::may_hold_back() const {
  constexpr std::size_t guaranteed = 64;
  const std::size_t held = consumer_.deferred().held().size();
  // One consumer may take an eighth of the budget.
  const std::uint64_t affordable =
      context_.step.memory.limit() / 8 /
      (KeyOrder::message_bytes_each + DeferredMessages::held_bytes_each);
  return held < guaranteed || (held < std::min<std::uint64_t>(held_max, affordable) &&
                               (context_.growth.is_ample() || home_.log().admits_consumer_state()));
}

NextChoice OrderedDelivery::choose() {
  NextChoice choice{.is_delayed = true};
  if (complete_keys(true) && !keys_.is_all_blocked()) {
    choice = choose_due_or_next();
  }
  is_waiting_ = !choice.message.has_value();
  return choice;
}

// Deliveries from before the setting can have left a key with several pending messages.
NextChoice OrderedDelivery::choose_due_or_next() {
  while (const auto again = consumer_.pending().next_redelivery(context_.step.now)) {
    if (!keys_.postpone_redelivery(again->sequence)) {
      return {again};
    }
    consumer_.pending().stop_timer(again->sequence);
    if (!has_work_left()) {
      return {.is_delayed = true};
    }
  }
  return choose_by_key();
}

// True if looking further would only fill the look-ahead. Keys that take turns, as sensors do,
// all lack the same commit, so a run of such messages stands for those behind it.
bool OrderedDelivery::commit_supplies_work() {
  constexpr std::uint64_t ample_work = 256;
  constexpr std::size_t finishing_run_min = 16;
  const auto suffices = [this](std::uint64_t supplied) {
    return supplied >= consumer_.pending().room() &&
           supplied + consumer_.pending().unacknowledged() >= ample_work;
  };
  const bool is_finishing = keys_.is_finishing(chosen_key_);
  is_resting_ =
      is_finishing && finishing_run_ >= finishing_run_min && suffices(keys_.ended_deliveries());
  if (is_resting_ || suffices(keys_.contended_keys())) {
    return true;
  }
  finishing_run_ = is_finishing ? finishing_run_ + 1 : 0;
  return false;
}

NextChoice OrderedDelivery::choose_by_key() {
  constexpr std::size_t charged_at_once = 32;
  const MessageTable& messages = home_.stream().messages();
  is_full_ = false;
  add_copies_before(consumer_.unread().first());
  while (consumer_.pending().room() > 0) {
    if (const std::optional<std::uint64_t> ready = keys_.next_ready()) {
      return {NextMessage{*ready, 1}};
    }
    const NextChoice unread = consumer_.unread().find_next(home_.committed());
    if (unread.is_looking) {
      return unread;
    }
    const std::optional<NextMessage>& next = unread.message;
    if (add_copies_before(next.has_value() ? next->sequence : home_.committed() + 1)) {
      continue;
    }
    if (!next.has_value()) {
      break;
    }
    if (!messages.load(next->sequence, Prefetch::later)) {
      return {.is_delayed = true};
    }
    const std::string_view subject = messages.subject_of(next->sequence).name();
    chosen_key_ = keys_.key_of(subject);
    if (keys_.is_unused(chosen_key_)) {
      finishing_run_ = 0;
      return {next};
    }
    if (commit_supplies_work()) {
      break;
    }
    is_full_ = !may_hold_back();
    if (is_full_) {
      home_.wake_at(context_.step.now + seconds(1));  // memory may become available
      break;
    }
    if (!has_work_left()) {
      return {.is_delayed = true};
    }
    home_.writer().record_event(consumer_, {ConsumerEvent::Kind::held_back, next->sequence});
    keys_.add_waiting(next->sequence, subject, {next->sequence, 0});
    if (++charged_held_ % charged_at_once == 0) {
      home_.log().charge_consumer(charged_at_once * KeyOrder::message_bytes_each);
    }
  }
  return {.is_delayed = awaits_commit()};
}

}  // namespace rubus
