#include "engine/consumer/consumer.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/consumer/key_order.h"

namespace rubus {

namespace {

using End = LeavingMessages::End;

constexpr std::uint64_t dead_letter_checkpoint_bytes = 12;

MessageFilter filter_for(const ConsumerConfig& config, const Stream& stream) {
  std::vector<std::string> patterns = config.filter_subjects;
  patterns.push_back(config.filter_subject);
  return {stream.messages(), std::move(patterns)};
}

}  // namespace

bool Consumer::load_start(const ConsumerConfig& config, const Stream& stream) {
  return config.deliver_policy != DeliverPolicy::by_start_time || !config.start_time.has_value() ||
         stream.messages().first_since(*config.start_time).has_value();
}

Consumer::Consumer(std::uint32_t number, std::string name, ConsumerConfig config, WallTime created,
                   const Stream& stream, Start start)
    : number_(number),
      name_(std::move(name)),
      config_(std::move(config)),
      created_(created),
      filter_(filter_for(config_, stream)) {
  ensure(!name_.empty(), "a consumer has a name");
  may_track_unmatched_ = start == Start::saved;
  if (start == Start::by_policy) {
    begin(stream);
  }
}

// ---- where it begins ----------------------------------------------------------------------------

void Consumer::begin(const Stream& stream) {
  const MessageTable& messages = stream.messages();
  switch (config_.deliver_policy) {
    case DeliverPolicy::all:
      next_ = messages.first();
      break;
    case DeliverPolicy::new_messages:
      next_ = messages.end();
      break;
    case DeliverPolicy::by_start_sequence:
      next_ = std::clamp(config_.start_sequence, messages.first(), messages.end());
      break;
    case DeliverPolicy::by_start_time:
      ensure(load_start(config_, stream), "a consumer is created once its start is known");
      next_ = config_.start_time.has_value() ? messages.first_since(*config_.start_time).value_or(0)
                                             : messages.first();
      break;
    case DeliverPolicy::last:
    case DeliverPolicy::last_per_subject:
      begin_with_last(stream);
      break;
  }
  gapless_from_ = next_;
  delivered_ = {0, first_unread() - 1, std::nullopt};
  ack_floor_ = delivered_;
  left_ = first_round_.size() + count_.begin(filter_, next_);
}

void Consumer::begin_with_last(const Stream& stream) {
  const MessageTable& messages = stream.messages();
  next_ = messages.end();
  if (config_.deliver_policy == DeliverPolicy::last) {
    std::uint64_t last = 0;
    filter_.for_each_subject([&](const StreamSubject& each) { last = std::max(last, each.last); });
    next_ = last == 0 ? next_ : last;
    return;
  }
  first_round_ = InitialSequences(filter_.last_per_subject());
}

bool Consumer::tracks_unmatched() const {
  if (filter_.matches_all() || !may_track_unmatched_) {
    return false;
  }
  const MessageTable& messages = filter_.messages();
  const auto is_unmatched = [&](std::uint64_t sequence) {
    return messages.is_loading() || !messages.is_loaded(sequence) ||
           (messages.has(sequence) && !filter_.matches(messages.at(sequence).subject));
  };
  bool found = false;
  first_round_.for_each([&](std::uint64_t each) { found = found || is_unmatched(each); });
  pending_.for_each(
      [&](const PendingMessage& each) { found = found || is_unmatched(each.sequence); });
  return found || std::ranges::any_of(deferred_.held(), is_unmatched) ||
         std::ranges::any_of(dead_letters_, is_unmatched,
                             [](const auto& each) { return each.first; });
}

void Consumer::configure(ConsumerConfig config, const Stream& stream) {
  const bool has_new_filter = config.filter_subject != config_.filter_subject ||
                              config.filter_subjects != config_.filter_subjects;
  config_ = std::move(config);
  pending_.on_configured();
  if (has_new_filter) {
    filter_ = filter_for(config_, stream);
    may_track_unmatched_ = true;
    gapless_from_ = next_;
    cursor_ = {};
    left_ = count_.begin(filter_, next_);
    first_round_.for_each(
        [&](std::uint64_t each) { left_ += stream.messages().has(each) ? 1 : 0; });
  }
}

// Redriven copies stay, because the dead-letter stream may no longer have them.
void Consumer::forget_delivered(std::uint64_t repeated_from) {
  const auto is_repeated = [&](std::uint64_t each) {
    return each >= repeated_from && filter_.messages().has(each);
  };
  while (!leaving_.empty()) {
    const std::uint64_t each = leaving_.all().begin()->first;
    leaving_.end(each, is_repeated(each) || deferred_.contains(each) ? End::returned : End::lost);
  }
  deferred_.restart(is_repeated);
  pending_.clear();
  dead_letters_.clear();
  set_aside_ = 0;
  first_round_ = {};
  cursor_ = {};
  if (key_order_ != nullptr) {
    key_order_->clear();
  }
}

void Consumer::reset(std::uint64_t sequence) {
  forget_delivered(sequence);
  next_ = std::max<std::uint64_t>(sequence, 1);
  gapless_from_ = next_;
  delivered_ = {0, next_ - 1, std::nullopt};
  ack_floor_ = delivered_;
  left_ = count_.begin(filter_, next_);
}

// ---- news of the stream -------------------------------------------------------------------------

bool Consumer::on_stored(std::uint64_t sequence, const StreamSubject& subject) {
  if (sequence < next_ || !filter_.matches(subject.number)) {
    return false;
  }
  if (++left_ == 1 && !is_counting()) {
    cursor_.skip_to(sequence);
  }
  return true;
}

void Consumer::on_removed(const Stream::Removed& removed) {
  if (count_.has_surplus(removed.sequence) && filter_.matches(removed.subject)) {
    --left_;
  }
  const bool was_left = removed.sequence >= next_
                            ? !count_.lacks(removed.sequence) && filter_.matches(removed.subject)
                            : first_round_.contains(removed.sequence);
  if (was_left) {
    ensure(left_ > 0, "a message that leaves unread was counted");
    if (--left_ == 0 && !first_round_.empty()) {
      first_round_ = {};
    }
    if (key_order_ != nullptr) {
      key_order_->on_removed_unread(filter_.messages().subjects().at(removed.subject).name());
    }
  }
  if (!dead_letters_.empty() && !deferred_.contains(removed.sequence)) {
    erase_dead_letter(removed.sequence, End::lost);
  }
  if (deferred_.release(removed.sequence)) {
    drop(removed.sequence, End::lost);
  }
  if (pending_.empty() || deferred_.contains(removed.sequence)) {
    return;
  }
  if (const std::optional<PendingMessage> message = pending_.find(removed.sequence)) {
    if (!pending_.exhausted().contains(removed.sequence) && !leaving_.contains(removed.sequence)) {
      given_up_.push_back(
          {removed.is_purged ? GivenUp::Reason::purged : GivenUp::Reason::removed, *message});
    }
    drop(removed.sequence, End::lost);
  }
}

void Consumer::on_emptied(std::uint64_t next) {
  if (!pending_.empty()) {
    given_up_.push_back({GivenUp::Reason::purged, {}});
  }
  forget_delivered(std::numeric_limits<std::uint64_t>::max());
  left_ = 0;
  count_ = {};
  next = std::max(next, next_);
  next_ = next;
  delivered_.stream = next - 1;
  ack_floor_.consumer = delivered_.consumer;
  ack_floor_.stream = next - 1;
}

// ---- what comes next ----------------------------------------------------------------------------

void Consumer::collect_due(Instant now) {
  if (now < pending_.next_due()) {
    return;
  }
  for (const PendingMessage& message : pending_.collect_due(now)) {
    exhaust(message);
  }
}

std::optional<NextMessage> Consumer::next(const Stream& stream, std::uint64_t last, Instant now) {
  if (const std::optional<NextMessage> again = next_redelivery(now); again || room() == 0) {
    return again;
  }
  return deferred_.undelivered() > 0 ? NextMessage{deferred_.first(), 1}
                                     : next_unread(stream, last);
}

std::optional<NextMessage> Consumer::next_redelivery(Instant now) {
  is_looking_ = false;
  collect_due(now);
  while (!pending_.queued().empty()) {
    const PendingMessage message = *pending_.find(pending_.next_queued());
    if (!pending_.is_last_delivery(message.deliveries)) {
      return NextMessage{message.sequence, message.deliveries + 1};
    }
    exhaust(message);  // a NAK after its last delivery
  }
  return std::nullopt;
}

void Consumer::exhaust(const PendingMessage& message) {
  pending_.exhaust(message.sequence);
  given_up_.push_back({GivenUp::Reason::deliveries, message});
}

std::optional<NextMessage> Consumer::next_unread(const Stream& stream, std::uint64_t last) {
  if (left_ == 0) {
    return std::nullopt;
  }
  const MessageTable& messages = stream.messages();
  while (!first_round_.empty()) {
    const std::uint64_t sequence = first_round_.front();
    if (messages.has(sequence)) {
      return sequence <= last ? std::optional(NextMessage{sequence, 1}) : std::nullopt;
    }
    first_round_.pop_front();
  }
  const std::optional<std::uint64_t> found = cursor_.next(filter_, next_);
  is_looking_ = !found.has_value();
  return found && *found <= last ? std::optional(NextMessage{*found, 1}) : std::nullopt;
}

bool Consumer::pass_over(const Stream& stream, std::uint64_t sequence) {
  const MessageTable& messages = stream.messages();
  for (std::uint64_t at = messages.next(next_); at < sequence; at = messages.next(at + 1)) {
    if (!messages.load(at, Prefetch::later)) {
      return false;
    }
    left_ -= left_ > 0 && filter_.matches(messages.at(at).subject) ? 1 : 0;
    next_ = at + 1;
  }
  return true;
}

void Consumer::advance_past(std::uint64_t sequence) {
  if (!count_.lacks(sequence)) {
    ensure(left_ > 0, "a message that is handed out was counted");
    --left_;
  }
  count_.pass(sequence);
  while (!first_round_.empty() && first_round_.front() < sequence) {
    first_round_.pop_front();  // gone meanwhile
  }
  if (first_round_.empty()) {
    next_ = sequence + 1;
  } else if (left_ == 0) {
    first_round_ = {};  // the rest is gone
  } else {
    first_round_.pop_front();
  }
}

std::uint64_t Consumer::deliver(const NextMessage& message, const EventTime& time) {
  const std::uint64_t consumer_sequence = ++delivered_.consumer;
  delivered_.last_active = time.wall;
  if (message.deliveries > 1) {
    const std::optional<PendingMessage> before = find_pending(message.sequence);
    ensure(before.has_value(), "what is handed out again is pending");
    pending_.put({message.sequence, before->consumer_sequence, message.deliveries}, time);
    return consumer_sequence;
  }
  if (deferred_.empty() || !deferred_.take(message.sequence)) {
    advance_past(message.sequence);
  }
  delivered_.stream = std::max(delivered_.stream, message.sequence);
  if (config_.ack_policy == AckPolicy::none) {
    ack_floor_.consumer = delivered_.consumer;
    ack_floor_.stream = delivered_.stream;
  } else {
    pending_.put({message.sequence, consumer_sequence, 1}, time);
  }
  return consumer_sequence;
}

// ---- acknowledgements ---------------------------------------------------------------------------

void Consumer::erase_pending(std::uint64_t sequence, End how) {
  pending_.erase(sequence);
  leaving_.end(sequence, how);
  deferred_.erase_copy(sequence);
  if (key_order_ != nullptr) {
    key_order_->on_finished(sequence);
  }
}

// The floor rises with the oldest pending or held message, past acknowledged messages and dead
// letters. A redriven copy may lie below it.
void Consumer::drop(std::uint64_t sequence, End how) {
  erase_pending(sequence, how);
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

// It frees its key and its place under max_ack_pending, but keeps its redriven copy.
void Consumer::set_aside(std::uint64_t sequence, bool is_terminated) {
  if (const std::optional<PendingMessage> message = pending_.find(sequence)) {
    dead_letters_[sequence] = {message->consumer_sequence, message->deliveries};
    pending_.erase(sequence);
    if (key_order_ != nullptr) {
      key_order_->on_finished(sequence);
    }
  } else if (!dead_letters_.contains(sequence) || leaving_.contains(sequence)) {
    return;
  }
  if (!leaving_.contains(sequence)) {
    leaving_.begin(sequence, is_terminated, {});
  }
  ++set_aside_;
}

bool Consumer::erase_dead_letter(std::uint64_t sequence, End how) {
  if (dead_letters_.empty() || dead_letters_.erase(sequence) == 0) {
    return false;
  }
  if (leaving_.end(sequence, how)) {
    --set_aside_;
    deferred_.erase_copy(sequence);
  }
  return true;
}

std::optional<std::uint64_t> Consumer::first_staying_dead_letter() const {
  if (dead_letters_.size() > set_aside_) {
    for (const auto& [sequence, dead] : dead_letters_) {
      if (!leaving_.contains(sequence)) {
        return sequence;
      }
    }
  }
  return std::nullopt;
}

// The message itself may have left the stream since.
void Consumer::acknowledge_up_to(std::uint64_t sequence, WallTime wall,
                                 std::vector<std::uint64_t>& settled) {
  while (!pending_.empty() && pending_.first().sequence <= sequence) {
    const PendingMessage first = pending_.first();
    settled.push_back(first.sequence);
    pending_.erase(first.sequence);
    ack_floor_ = {first.consumer_sequence, sequence, wall};
  }
}

void Consumer::acknowledge(std::uint64_t sequence, WallTime wall,
                           std::vector<std::uint64_t>& settled) {
  if (config_.has_cumulative_acks()) {
    acknowledge_up_to(sequence, wall, settled);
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

void Consumer::apply(const ConsumerEvent& event, const EventTime& time) {
  std::optional<PendingMessage> message = pending_.find(event.sequence);
  switch (event.kind) {
    case ConsumerEvent::Kind::nak:
    case ConsumerEvent::Kind::in_progress:
      if (message.has_value()) {
        const bool is_nak = event.kind == ConsumerEvent::Kind::nak;
        message->nak_delay = is_nak ? std::optional(Duration{event.value}) : std::nullopt;
        pending_.put(*message, time);
      }
      break;
    case ConsumerEvent::Kind::dead_letter:
      if (message.has_value()) {
        if (!deferred_.contains(event.sequence)) {
          dead_letters_[event.sequence] = {message->consumer_sequence, message->deliveries};
        }
        erase_pending(event.sequence, End::returned);  // as in nats-server, the floor stays
      }
      break;
    case ConsumerEvent::Kind::held_back:
      if ((left_ > 0 || count_.lacks(event.sequence)) && event.sequence >= first_unread()) {
        advance_past(event.sequence);
        deferred_.hold(event.sequence);
      }
      break;
    case ConsumerEvent::Kind::leaving:
      if (message.has_value()) {
        pending_.stop_timer(event.sequence);
        leaving_.begin(event.sequence, event.value != 0, event.text);
      }
      break;
    case ConsumerEvent::Kind::released:
      if (!erase_dead_letter(event.sequence, End::lost) &&
          (deferred_.release(event.sequence) || leaving_.contains(event.sequence))) {
        drop(event.sequence, End::lost);
      }
      break;
    case ConsumerEvent::Kind::set_aside:
      set_aside(event.sequence, event.value != 0);
      break;
    case ConsumerEvent::Kind::redriven:
      if (!message.has_value()) {
        deferred_.add_copy(event.sequence, static_cast<std::uint64_t>(event.value), event.text);
      }
      break;
    case ConsumerEvent::Kind::reset:
      reset(event.sequence);
      if (event.value == ConsumerEvent::selects_last_per_subject) {
        std::vector<std::uint64_t> last = filter_.last_per_subject();
        last.erase(last.begin(), std::ranges::lower_bound(last, next_));
        first_round_ = InitialSequences(last);
        next_ = gapless_from_ = std::max(next_, filter_.messages().end());
        left_ = first_round_.size() + count_.begin(filter_, next_);
      }
      break;
    case ConsumerEvent::Kind::ack_floor:
      ack_floor_.consumer = std::min(static_cast<std::uint64_t>(event.value), delivered_.consumer);
      break;
    case ConsumerEvent::Kind::filter_changed:
      break;
  }
}

std::optional<PendingMessage> Consumer::find_pending(std::uint64_t sequence) const {
  if (const auto dead = dead_letters_.find(sequence); dead != dead_letters_.end()) {
    return PendingMessage{sequence, dead->second.consumer_sequence, dead->second.deliveries};
  }
  return pending_.find(sequence);
}

std::uint64_t Consumer::memory_bytes() const {
  return pending_.memory_bytes() + dead_letters_.size() * (40 + 2 * dead_letter_checkpoint_bytes) +
         first_round_.memory_bytes() + cursor_.memory_bytes() + count_.memory_bytes() +
         deferred_.memory_bytes() + leaving_.memory_bytes() + consumer_config_bytes(config_);
}

std::size_t Consumer::redelivered() const {
  std::size_t count = dead_letters_.size();
  pending_.for_each([&count](const PendingMessage& each) { count += each.deliveries > 1 ? 1 : 0; });
  return config_.max_deliver == 1 ? 0 : count;
}

bool Consumer::is_done_with(std::uint64_t sequence, SubjectNumber subject) const {
  if (!filter_.matches(subject)) {
    return true;
  }
  return sequence < next_ && !first_round_.contains(sequence) && !pending_.contains(sequence) &&
         !dead_letters_.contains(sequence) && !deferred_.contains(sequence);
}

// ---- checkpoints --------------------------------------------------------------------------------

std::uint64_t Consumer::checkpoint_bytes() const {
  return 64 + first_round_.size() * 4 + pending_.size() * PendingMessages::checkpoint_bytes_each +
         dead_letters_.size() * dead_letter_checkpoint_bytes + deferred_.checkpoint_bytes() +
         leaving_.checkpoint_bytes();
}

void Consumer::write(PackWriter& writer) const {
  for (const SequencePair* const pair : {&delivered_, &ack_floor_}) {
    writer.number(pair->consumer);
    writer.number(pair->stream);
    writer.signed_number(pair->last_active.value_or(WallTime()).nanoseconds);
  }
  writer.number(next_);
  writer.number(left_);
  writer.number(first_round_.size());
  first_round_.for_each([&writer](std::uint64_t each) { writer.number(each); });
  pending_.write(writer);
  writer.number(dead_letters_.size());
  for (const auto& [sequence, dead] : dead_letters_) {
    write_pending(writer, {sequence, dead.consumer_sequence, dead.deliveries});
  }
  writer.number(gapless_from_);  // releases before feature level 3 ignore it
  const bool uses_settings = !deferred_.empty() || leaving_.was_used();
  if (is_counting() || uses_settings) {
    count_.write(writer);  // from feature level 4 on
  }
  if (uses_settings) {
    deferred_.write(writer);
    leaving_.write(writer);
  }
}

bool Consumer::read(PackReader& reader, Instant now, WallTime wall) {
  for (SequencePair* const pair : {&delivered_, &ack_floor_}) {
    pair->consumer = reader.number();
    pair->stream = reader.number();
    const WallTime last_active{reader.signed_number()};
    pair->last_active = last_active.nanoseconds == 0 ? std::nullopt : std::optional(last_active);
  }
  cursor_ = {};
  next_ = reader.number();
  left_ = reader.number();
  std::vector<std::uint64_t> initial(reader.count());
  for (std::uint64_t& sequence : initial) {
    sequence = reader.number();
  }
  first_round_ = InitialSequences(initial);
  for (std::uint64_t left = pending_.read(reader, now, wall) ? reader.count() : 0;
       left > 0 && !reader.failed(); --left) {
    const PendingMessage message = read_pending(reader);
    dead_letters_[message.sequence] = {message.consumer_sequence, message.deliveries};
  }
  gapless_from_ = reader.is_done() ? next_ : reader.number();
  count_ = {};
  if (!reader.is_done()) {
    count_.read(reader);
  }
  if (!reader.is_done()) {
    deferred_.read(reader);
    leaving_.read(reader);
  }
  for (const auto& [sequence, entry] : leaving_.all()) {
    if (dead_letters_.contains(sequence)) {
      ++set_aside_;
    } else {
      pending_.contains(sequence) ? pending_.stop_timer(sequence) : reader.fail();
    }
  }
  return !reader.failed();
}

}  // namespace rubus
