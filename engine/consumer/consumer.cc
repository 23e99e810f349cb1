#include "engine/consumer/consumer.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/consumer/key_order.h"

namespace rubus {

namespace {

using End = LeavingMessages::End;

// A redriven copy can lie beyond stored messages that are unread, held back or pending. Its
// delivery and its ack then raise the consumer's positions above those.
std::uint64_t below_unfinished(const Consumer& consumer, std::uint64_t sequence) {
  std::optional<std::uint64_t> pending = consumer.pending().first_from(0);
  while (pending.has_value() && consumer.deferred().contains(*pending)) {
    pending = consumer.pending().first_from(*pending + 1);
  }
  const SortedSet<std::uint64_t>& held = consumer.deferred().held();
  const std::uint64_t unread = held.empty() ? consumer.unread().first() : *held.begin();
  return std::min({sequence + 1, unread, pending.value_or(unread)}) - 1;
}

bool load_start_time(const ConsumerConfig& config, const MessageTable& messages) {
  if (config.deliver_policy != DeliverPolicy::by_start_time || !config.start_time.has_value()) {
    return true;
  }
  messages.searches().charge(messages.page_count());
  return messages.first_since(*config.start_time).has_value();
}

}  // namespace

bool Consumer::load_start(const ConsumerConfig& config, const Stream& stream) {
  const MessageTable& messages = stream.messages();
  if (config.deliver_policy == DeliverPolicy::last) {
    return filter_for(config, messages).last().has_value();
  }
  if (config.deliver_policy == DeliverPolicy::last_per_subject) {
    return messages.searches().summarize(filter_for(config, messages),
                                         SummaryDetail::last_per_subject) != nullptr;
  }
  return load_start_time(config, messages);
}

Consumer::Consumer(std::uint32_t number, std::string name, ConsumerConfig config, WallTime created,
                   const Stream& stream, Start start)
    : number_(number),
      name_(std::move(name)),
      config_(std::move(config)),
      created_(created),
      may_track_unmatched_(start == Start::saved),
      disposal_(stream.disposal()),
      unread_(config_, stream.messages()) {
  ensure(!name_.empty(), "a consumer has a name");
  if (start == Start::by_policy) {
    ensure(load_start_time(config_, stream.messages()),
           "a consumer is created once its start is known");
    unread_.start_by_policy(config_);
    start_positions();
  }
}

Consumer::~Consumer() {
  pending_.clear(disposal_);
  dead_.clear(disposal_);
}

void Consumer::start_positions() {
  ack_floor_ = delivered_ = {0, unread_.first() - 1, std::nullopt};
}

template <class Test>
std::vector<std::uint64_t> Consumer::select_unfinished(const Test& test) const {
  std::vector<std::uint64_t> found;
  const auto add = [&](std::uint64_t sequence) {
    if (test(sequence)) {
      found.push_back(sequence);
    }
  };
  pending_.for_each([&add](const PendingMessage& each) { add(each.sequence); });
  std::ranges::for_each(deferred_.held(), add);
  dead_.for_each([&add](const PendingMessage& each) { add(each.sequence); });
  return found;
}

bool Consumer::tracks_unmatched() const {
  if (filter().matches_all() || !may_track_unmatched_) {
    return false;
  }
  constexpr std::uint64_t examined_max = 4096;
  if (unread_.first_round().size() + pending_.size() + deferred_.held().size() + dead_.size() >
      examined_max) {
    return true;
  }
  const MessageTable& messages = filter().messages();
  const auto is_unmatched = [&](std::uint64_t sequence) {
    return messages.is_loading() || !messages.is_loaded(sequence) ||
           (messages.has(sequence) && !filter().matches(messages.at(sequence).subject));
  };
  bool found = false;
  unread_.first_round().for_each([&](std::uint64_t each) { found = found || is_unmatched(each); });
  return found || !select_unfinished(is_unmatched).empty();
}

void Consumer::configure(ConsumerConfig config) {
  const bool has_new_filter = !config.has_filter_of(config_);
  config_ = std::move(config);
  ++config_changes_;
  pending_.on_configured();
  if (has_new_filter) {
    unread_.set_filter(config_);
    may_track_unmatched_ = true;
  }
}

// Redriven copies stay, because the dead-letter stream may no longer have them.
void Consumer::forget_delivered(std::uint64_t repeated_from) {
  const auto is_repeated = [&](std::uint64_t each) {
    return each >= repeated_from && filter().messages().has(each);
  };
  while (!leaving().empty()) {
    const std::uint64_t each = leaving().all().begin()->first;
    dead_.leaving().end(each,
                        is_repeated(each) || deferred_.contains(each) ? End::returned : End::lost);
  }
  deferred_.restart(is_repeated);
  pending_.clear(disposal_);
  dead_.clear(disposal_);
  if (key_order_ != nullptr) {
    key_order_->clear();
  }
}

void Consumer::count_lost_dead_letters(std::uint64_t staying) {
  dead_.leaving().count_lost(config_.settings.dead_letter.empty() ? 0 : staying);
}

// ---- news of the stream -------------------------------------------------------------------------

void Consumer::on_removed(const Stream::Removed& removed) {
  if (unread_.on_removed(removed) && key_order_ != nullptr) {
    key_order_->on_removed_unread(filter().messages().subjects().at(removed.subject).name());
  }
  if (!dead_.empty() && !deferred_.contains(removed.sequence)) {
    const std::size_t staying = dead_.staying();
    erase_dead_letter(removed.sequence, End::lost);
    count_lost_dead_letters(staying - dead_.staying());
  }
  if (deferred_.release(removed.sequence)) {
    drop(removed.sequence, End::lost);
  }
  if (pending_.empty() || deferred_.contains(removed.sequence)) {
    return;
  }
  if (const std::optional<PendingMessage> message = pending_.find(removed.sequence)) {
    if (!pending_.exhausted().contains(removed.sequence) && !leaving().contains(removed.sequence)) {
      pending_.given_up().push_back(
          {removed.is_purged ? GivenUp::Reason::purged : GivenUp::Reason::removed, *message});
    }
    drop(removed.sequence, End::lost);
  }
}

void Consumer::on_emptied(std::uint64_t next) {
  if (!pending_.empty()) {
    pending_.given_up().push_back({GivenUp::Reason::purged, {}});
  }
  count_lost_dead_letters(dead_.staying());
  forget_delivered(std::numeric_limits<std::uint64_t>::max());
  unread_.on_emptied(next);
  ack_floor_.consumer = delivered_.consumer;
  ack_floor_.stream = delivered_.stream = unread_.first() - 1;
}

// ---- what comes next ----------------------------------------------------------------------------

NextChoice Consumer::next(std::uint64_t last, Instant now) {
  if (const auto again = pending_.next_redelivery(now); again || pending_.room() == 0) {
    return {again};
  }
  return deferred_.undelivered() > 0 ? NextChoice{NextMessage{deferred_.first(), 1}}
                                     : unread_.find_next(last);
}

void Consumer::deliver(const NextMessage& message, const EventTime& time) {
  count_delivery(time.wall);
  if (message.deliveries > 1) {
    const std::optional<PendingMessage> before = find_pending(message.sequence);
    ensure(before.has_value(), "what is handed out again is pending");
    pending_.put({message.sequence, before->consumer_sequence, message.deliveries}, time);
    if (leaving().contains(message.sequence)) [[unlikely]] {  // sent by a leader up to 0.2.0
      pending_.stop_timer(message.sequence);
    }
    return;
  }
  if (deferred_.empty() || !deferred_.take(message.sequence)) {
    unread_.advance_past(message.sequence);
  }
  note_first_delivery(message.sequence, time);
}

void Consumer::note_first_delivery(std::uint64_t sequence, const EventTime& time) {
  delivered_.stream = std::max(delivered_.stream, sequence);
  if (config_.ack_policy == AckPolicy::none) {
    ack_floor_.consumer = delivered_.consumer;
    ack_floor_.stream = delivered_.stream;
  } else {
    pending_.put({sequence, delivered_.consumer, 1}, time);
  }
}

// ---- acknowledgements ---------------------------------------------------------------------------

// It frees its key and its place under max_ack_pending.
void Consumer::erase_pending(std::uint64_t sequence) {
  pending_.erase(sequence);
  if (key_order_ != nullptr) {
    key_order_->on_finished(sequence);
  }
}

// The floor rises with the oldest pending or held message, past acknowledged messages and dead
// letters. A redriven copy may lie below it.
void Consumer::drop(std::uint64_t sequence, End how) {
  erase_pending(sequence);
  dead_.leaving().end(sequence, how);
  if (deferred_.copies() > 0) {
    deferred_.erase_copy(sequence);
  }
  if (pending_.empty()) {
    ack_floor_.consumer = delivered_.consumer;
    ack_floor_.stream = delivered_.stream;
  } else if (const PendingMessage first = pending_.first();
             sequence < first.sequence && !deferred_.contains(first.sequence)) {
    ack_floor_.consumer = first.consumer_sequence - 1;
    ack_floor_.stream = first.sequence - 1;
  }
  if (!deferred_.held().empty()) {
    ack_floor_.stream = std::min(ack_floor_.stream, *deferred_.held().begin() - 1);
  }
}

bool Consumer::erase_dead_letter(std::uint64_t sequence, End how) {
  const bool is_dead = dead_.contains(sequence);
  if (is_dead && dead_.erase(sequence, how)) {
    deferred_.erase_copy(sequence);
  }
  return is_dead;
}

void Consumer::acknowledge(std::uint64_t sequence, WallTime wall,
                           std::vector<std::uint64_t>& settled) {
  if (config_.has_cumulative_acks()) {
    // The message itself may have left the stream since.
    while (!pending_.empty() && pending_.first().sequence <= sequence) {
      const PendingMessage first = pending_.first();
      settled.push_back(first.sequence);
      pending_.erase(first.sequence);
      ack_floor_ = {first.consumer_sequence, sequence, wall};
    }
  } else if (pending_.contains(sequence)) {
    settled.push_back(sequence);
    drop(sequence, End::moved);
    ack_floor_.last_active = wall;
  }
  if (erase_dead_letter(sequence,
                        config_.settings.dead_letter.empty() ? End::returned : End::moved)) {
    settled.push_back(sequence);
    ack_floor_.last_active = wall;
  }
}

void Consumer::reset(const ConsumerEvent& event) {
  forget_delivered(event.sequence);
  unread_.start_at(std::max<std::uint64_t>(event.sequence, 1));
  start_positions();
  if (event.value == ConsumerEvent::selects_last_per_subject) {
    unread_.select_last_per_subject();
  }
}

// A new filter selects its values from the last delivery on. A reset looks like a new consumer
// here, so values can repeat after one; that is safer than skipping those of a new consumer.
void Consumer::reselect() {
  if (delivered_.consumer == 0 && deferred_.empty()) {
    unread_.reselect_from(1);
    start_positions();
    return;
  }
  const std::uint64_t last_held = deferred_.held().empty() ? 0 : *deferred_.held().rbegin();
  unread_.reselect_from(std::max(delivered_.stream, last_held) + 1);
}

void Consumer::set_aside(const ConsumerEvent& event) {
  const std::optional<PendingMessage> message = pending_.find(event.sequence);
  if (message.has_value()) {  // it keeps its redriven copy
    dead_.add(*message);
    erase_pending(event.sequence);
  }
  if (message || (dead_.contains(event.sequence) && !leaving().contains(event.sequence))) {
    dead_.set_aside(event.sequence, event.value != 0);
  }
}

// It takes no consumer sequence: mirrors and ordered consumers would start again at the gap.
void Consumer::skip(std::uint64_t sequence) {
  if (!pending_.contains(sequence) && !deferred_.release(sequence)) {
    if (!unread_.may_advance_past(sequence)) {
      return;
    }
    unread_.advance_past(sequence);
  }
  delivered_.stream = std::max(delivered_.stream, sequence);
  drop(sequence, End::lost);
}

void Consumer::deliver_replaced(std::uint64_t sequence, const EventTime& time) {
  unread_.advance_past_removed(sequence);
  count_delivery(time.wall);
  note_first_delivery(sequence, time);
  if (pending_.contains(sequence)) {
    drop(sequence, End::lost);
  }
}

void Consumer::apply(const ConsumerEvent& event, const EventTime& time) {
  std::optional<PendingMessage> message = pending_.find(event.sequence);
  switch (event.kind) {
    case ConsumerEvent::Kind::nak:
    case ConsumerEvent::Kind::in_progress:
      if (message.has_value() && !leaving().contains(event.sequence)) {  // its timer stays stopped
        const bool is_nak = event.kind == ConsumerEvent::Kind::nak;
        message->nak_delay = is_nak ? std::optional(Duration{event.value}) : std::nullopt;
        pending_.put(*message, time);
      }
      break;
    case ConsumerEvent::Kind::dead_letter:
      if (message.has_value()) {
        if (!deferred_.erase_copy(event.sequence)) {
          dead_.add(*message);
        }
        erase_pending(event.sequence);  // as in nats-server, the floor stays
        dead_.leaving().end(event.sequence, End::returned);
      }
      break;
    case ConsumerEvent::Kind::held_back:
      if (unread_.may_advance_past(event.sequence)) {
        unread_.advance_past(event.sequence);
        deferred_.hold(event.sequence);
      }
      break;
    case ConsumerEvent::Kind::leaving:
      if (message.has_value()) {
        pending_.stop_timer(event.sequence);
        dead_.leaving().begin(event.sequence, event.value != 0, event.text);
      }
      break;
    case ConsumerEvent::Kind::released:
      if (!erase_dead_letter(event.sequence, End::lost) &&
          (deferred_.release(event.sequence) || leaving().contains(event.sequence))) {
        drop(event.sequence, End::lost);
      }
      break;
    case ConsumerEvent::Kind::set_aside:
      return set_aside(event);
    case ConsumerEvent::Kind::redriven:
      if (!message.has_value()) {
        deferred_.add_copy(event.sequence, static_cast<std::uint64_t>(event.value), event.text);
      }
      break;
    case ConsumerEvent::Kind::reset:
      return reset(event);
    case ConsumerEvent::Kind::ack_floor:
      ack_floor_.consumer = std::min(static_cast<std::uint64_t>(event.value), delivered_.consumer);
      break;
    case ConsumerEvent::Kind::filter_changed:
      break;
    case ConsumerEvent::Kind::reselected:
      return reselect();
    case ConsumerEvent::Kind::searched:
      return unread_.start_at(std::max(unread_.next_sequence(), event.sequence + 1));
    case ConsumerEvent::Kind::handed_over:
      return std::string(event.text).swap(handover_);
    case ConsumerEvent::Kind::endless_pulls:
      return std::string(event.text).swap(endless_pulls_);
    case ConsumerEvent::Kind::keep_first_values:
      return unread_.keep_first_values(event.value != 0);
    case ConsumerEvent::Kind::finished:
      return skip(event.sequence);
    case ConsumerEvent::Kind::replaced_value_sent:
      return deliver_replaced(event.sequence, time);
  }
}

std::optional<PendingMessage> Consumer::find_pending(std::uint64_t sequence) const {
  return dead_.contains(sequence) ? dead_.find(sequence) : pending_.find(sequence);
}

std::uint64_t Consumer::delivery_bytes() const {
  return pending_.memory_bytes() + dead_.size() * DeadLetters::bytes_each +
         (pending_.size() - dead_.pending_leaving()) * leaving_reserve_each() +
         leaving().memory_bytes();
}

std::uint64_t Consumer::memory_bytes() const {
  return delivery_bytes() + unread_.memory_bytes() + deferred_.memory_bytes() +
         consumer_config_bytes(config_) + endless_pulls_.size();
}

bool Consumer::is_done_with(std::uint64_t sequence, SubjectNumber subject) const {
  return !filter().matches(subject) ||
         (sequence < unread_.next_sequence() && !unread_.first_round().contains(sequence) &&
          !pending_.contains(sequence) && !dead_.contains(sequence) &&
          !deferred_.contains(sequence));
}

// ---- checkpoints --------------------------------------------------------------------------------

std::uint64_t Consumer::checkpoint_bytes() const {
  return 64 + unread_.first_round().size() * 4 +
         pending_.size() * PendingMessages::checkpoint_bytes_each +
         dead_.size() * DeadLetters::checkpoint_bytes_each + deferred_.checkpoint_bytes() +
         leaving().checkpoint_bytes() + endless_pulls_.size();
}

void Consumer::write(PackWriter& writer, bool has_tables) const {
  for (const SequencePair* const pair : {&delivered_, &ack_floor_}) {
    writer.number(pair->consumer);
    writer.number(pair->stream);
    writer.signed_number(pair->last_active.value_or(WallTime()).nanoseconds);
  }
  unread_.write_position(writer);
  if (has_tables) {
    pending_.write(writer);
    writer.number(dead_.size());
    dead_.for_each([&writer](const PendingMessage& each) { write_pending(writer, each); });
  } else {
    writer.number(0);
    writer.number(0);
  }
  const bool has_more = !deferred_.empty() || leaving().was_used() || !endless_pulls_.empty();
  unread_.write_count(writer, has_more);
  if (has_more) {
    deferred_.write(writer);
    leaving().write(writer);
  }
  if (!endless_pulls_.empty()) {
    writer.text(endless_pulls_);
  }
}

bool Consumer::read(PackReader& reader, Instant now, WallTime wall) {
  for (SequencePair* const pair : {&delivered_, &ack_floor_}) {
    pair->consumer = reader.number();
    pair->stream = reader.number();
    const WallTime last_active{reader.signed_number()};
    pair->last_active = last_active.nanoseconds == 0 ? std::nullopt : std::optional(last_active);
  }
  unread_.read_position(reader);
  for (std::uint64_t left = pending_.read(reader, now, wall) ? reader.count() : 0;
       left > 0 && !reader.failed(); --left) {
    dead_.add(read_pending(reader));
  }
  unread_.read_count(reader);
  if (!reader.is_done()) {
    deferred_.read(reader);
    dead_.leaving().read(reader);
  }
  endless_pulls_ = reader.is_done() ? std::string_view() : reader.text();
  for (const auto& [sequence, entry] : leaving().all()) {
    if (dead_.contains(sequence)) {
      dead_.set_aside(sequence, entry.is_terminated);
    } else {
      pending_.contains(sequence) ? pending_.stop_timer(sequence) : reader.fail();
    }
  }
  return !reader.failed();
}

void Consumer::restore(const ConsumerPosition& position, Instant now, WallTime wall) {
  const std::uint64_t last = std::min(position.delivered.stream, filter().messages().end() - 1);
  unread_.start_at(last + 1);
  delivered_ = {position.delivered.consumer, last, position.delivered.last_active};
  ack_floor_ = {std::min(position.ack_floor.consumer, delivered_.consumer),
                std::min(position.ack_floor.stream, delivered_.stream),
                position.ack_floor.last_active};
  const auto sanitized = [](PendingMessage message) {
    message.consumer_sequence = std::max<std::uint64_t>(message.consumer_sequence, 1);
    message.deliveries = std::clamp<std::uint32_t>(message.deliveries, 1, 1U << 30U);
    return message;
  };
  for (const PendingMessage& message : position.pending) {
    if (message.sequence <= last && config_.ack_policy != AckPolicy::none) {
      pending_.put(sanitized(message), EventTime::recorded(message.since, now, wall));
    }
  }
  for (const PendingMessage& message : position.dead_letters) {
    if (message.sequence <= last && !pending_.contains(message.sequence)) {
      dead_.add(sanitized(message));
    }
  }
  reconcile();
}

void Consumer::reconcile() {
  const auto is_gone = [this](std::uint64_t each) {
    return !filter().messages().has(each) && deferred_.find_copy(each) == nullptr;
  };
  unread_.reconcile();
  for (const std::uint64_t sequence : select_unfinished(is_gone)) {
    if (!erase_dead_letter(sequence, End::lost)) {
      deferred_.release(sequence);
      drop(sequence, End::lost);
    }
  }
}

// ---- the position as clients and backups see it -------------------------------------------------

std::uint64_t first_unacknowledged(const Consumer& consumer) {
  const bool is_settled = consumer.pending().empty() && consumer.deferred().held().empty();
  const SequencePair& position = is_settled ? consumer.delivered() : consumer.ack_floor();
  return below_unfinished(consumer, position.stream) + 1;
}

bool would_reset_skip_dead_letters(const Consumer& consumer) {
  const DeadLetters& dead = consumer.dead_letters();
  return !dead.empty() && dead.first() < first_unacknowledged(consumer) &&
         !(consumer.config().settings.dead_letter.empty() && consumer.leaving().empty());
}

SequencePair reported_ack_floor(const Consumer& consumer) {
  SequencePair floor = consumer.ack_floor();
  if (consumer.config().ack_policy == AckPolicy::all && consumer.pending().empty() &&
      consumer.dead_letters().empty() && floor.consumer == consumer.delivered().consumer) {
    floor.stream = consumer.delivered().stream;  // past deliveries that were removed
  }
  floor.stream = below_unfinished(consumer, floor.stream);
  if (!consumer.config().settings.order_by.empty()) {
    floor.consumer = consumer.delivered().consumer;
    consumer.pending().for_each([&floor](const PendingMessage& each) {
      floor.consumer = std::min(floor.consumer, each.consumer_sequence - 1);
    });
  }
  return floor;
}

std::size_t count_redelivered(const Consumer& consumer) {
  const std::size_t count = consumer.dead_letters().size() + consumer.pending().redelivered();
  return consumer.config().max_deliver == 1 ? 0 : count;
}

ConsumerPosition saved_position(const Consumer& consumer) {
  const PendingMessages& pending = consumer.pending();
  ConsumerPosition result{consumer.delivered(), reported_ack_floor(consumer), {}, {}};
  result.pending.reserve(pending.size());
  result.dead_letters.reserve(consumer.dead_letters().size() + pending.exhausted().size());
  pending.for_each([&](const PendingMessage& message) {
    const bool is_dead = pending.exhausted().contains(message.sequence);
    (is_dead ? result.dead_letters : result.pending).push_back(message);
  });
  consumer.dead_letters().for_each([&](const auto& each) { result.dead_letters.push_back(each); });
  return result;
}

}  // namespace rubus
