#include "engine/consumer/consumer.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Some hundred microseconds on a small machine.
constexpr std::size_t looked_at_max = 20'000;

}  // namespace

Consumer::Consumer(std::uint32_t number, std::string name, ConsumerConfig config, WallTime created,
                   const Stream& stream)
    : number_(number), name_(std::move(name)), config_(std::move(config)), created_(created) {
  ensure(!name_.empty(), "a consumer has a name");
  wanted_.set(config_, stream.messages().subjects());
  begin(stream);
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
      next_ = config_.start_time.has_value() ? messages.first_since(*config_.start_time)
                                             : messages.first();
      break;
    case DeliverPolicy::last:
    case DeliverPolicy::last_per_subject:
      begin_with_last(stream);
      break;
  }
  const std::uint64_t first = first_round_.empty() ? next_ : first_round_.front();
  delivered_ = {0, first - 1, std::nullopt};
  ack_floor_ = delivered_;
  left_ = first_round_.size() + count_from(stream, next_);
}

void Consumer::begin_with_last(const Stream& stream) {
  const MessageTable& messages = stream.messages();
  next_ = messages.end();
  if (config_.deliver_policy == DeliverPolicy::last) {
    std::uint64_t last = 0;
    const auto look_at = [&last](const StreamSubject& subject) {
      last = std::max(last, subject.last);
      return true;
    };
    if (wanted_.wants_all()) {
      messages.subjects().for_each_matching(">", look_at);
    }
    for (const std::string& pattern : wanted_.patterns()) {
      messages.subjects().for_each_matching(pattern, look_at);
    }
    next_ = last == 0 ? next_ : last;
    return;
  }
  for (std::uint64_t at = messages.first(); at < messages.end(); at = messages.next(at + 1)) {
    const SubjectNumber subject = messages.at(at).subject;
    if (wanted_.wants(subject) && messages.subjects().at(subject).last == at) {
      first_round_.push_back(at);
    }
  }
}

std::uint64_t Consumer::count_from(const Stream& stream, std::uint64_t sequence) const {
  const MessageTable& messages = stream.messages();
  if (wanted_.wants_all()) {
    return messages.messages_from(sequence);
  }
  std::uint64_t count = 0;
  if (sequence <= messages.first() && wanted_.patterns().size() == 1) {
    messages.subjects().for_each_matching(wanted_.patterns().front(),
                                          [&count](const StreamSubject& subject) {
                                            count += subject.messages;
                                            return true;
                                          });
    return count;
  }
  for (std::uint64_t at = messages.next(sequence); at < messages.end();
       at = messages.next(at + 1)) {
    count += wanted_.wants(messages.at(at).subject) ? 1 : 0;
  }
  return count;
}

void Consumer::configure(ConsumerConfig config, const Stream& stream) {
  const bool has_new_filter = config.filter_subject != config_.filter_subject ||
                              config.filter_subjects != config_.filter_subjects;
  config_ = std::move(config);
  if (has_new_filter) {
    wanted_.set(config_, stream.messages().subjects());
    ahead_ = next_;
    left_ = (first_round_.size() - first_round_at_) + count_from(stream, next_);
  }
}

// ---- news of the stream -------------------------------------------------------------------------

void Consumer::on_stored(std::uint64_t sequence, const StreamSubject& subject) {
  ensure(sequence >= next_, "what is new was not handed out yet");
  if (subject.messages == 1) {
    wanted_.learn(subject);
  }
  left_ += wanted_.wants(subject.number) ? 1 : 0;
}

bool Consumer::is_in_first_round(std::uint64_t sequence) const {
  return first_round_at_ < first_round_.size() &&
         std::binary_search(first_round_.begin() + static_cast<std::ptrdiff_t>(first_round_at_),
                            first_round_.end(), sequence);
}

void Consumer::on_removed(const Stream::Removed& removed) {
  const bool was_left = removed.sequence >= next_ ? wanted_.wants(removed.subject)
                                                  : is_in_first_round(removed.sequence);
  if (was_left) {
    ensure(left_ > 0, "a message that leaves unread was counted");
    --left_;
  }
  if (pending_.empty()) {
    return;
  }
  if (const auto found = pending_.find(removed.sequence); found != pending_.end()) {
    const Pending& pending = found->second;
    if (!pending.is_exhausted) {
      given_up_.push_back({GivenUp::Reason::removed,
                           {removed.sequence, pending.consumer_sequence, pending.deliveries}});
    }
    const std::uint64_t consumer_sequence = pending.consumer_sequence;
    drop_pending(found);
    raise_floor(consumer_sequence, removed.sequence, {});
  }
}

void Consumer::on_emptied(std::uint64_t next) {
  pending_.clear();
  again_.clear();
  exhausted_ = 0;
  first_round_.clear();
  first_round_at_ = 0;
  next_due_ = Instant::never();
  left_ = 0;
  next_ = ahead_ = next;
  delivered_.stream = next - 1;
  ack_floor_.consumer = delivered_.consumer;
  ack_floor_.stream = next - 1;
}

// ---- what comes next ----------------------------------------------------------------------------

Duration Consumer::patience(std::uint32_t deliveries) const {
  if (config_.backoff.empty()) {
    return config_.ack_wait;
  }
  return config_.backoff[std::min<std::size_t>(deliveries, config_.backoff.size()) - 1];
}

void Consumer::collect_due(Instant now) {
  if (now < next_due_) {
    return;
  }
  next_due_ = Instant::never();
  for (auto& [sequence, pending] : pending_) {
    if (pending.is_waiting || pending.is_exhausted) {
      continue;
    }
    if (pending.due <= now) {
      pending.is_waiting = !gives_up(sequence, pending);
      if (pending.is_waiting) {
        again_.insert(sequence);
      }
    } else {
      next_due_ = std::min(next_due_, pending.due);
    }
  }
}

std::optional<NextMessage> Consumer::next(const Stream& stream, std::uint64_t last, Instant now) {
  is_looking_ = false;
  collect_due(now);
  while (!again_.empty()) {
    const auto found = pending_.find(*again_.begin());
    ensure(found != pending_.end(), "what is handed out again is pending");
    if (!gives_up(found->first, found->second)) {  // refused after its last delivery
      return NextMessage{found->first, found->second.deliveries + 1};
    }
    again_.erase(again_.begin());
  }
  return room() > 0 && left_ > 0 ? next_new(stream, last) : std::nullopt;
}

// What was handed out often enough is not handed out again, and somebody is told.
bool Consumer::gives_up(std::uint64_t sequence, Pending& pending) {
  if (config_.max_deliver <= 0 ||
      pending.deliveries < static_cast<std::uint64_t>(config_.max_deliver)) {
    return false;
  }
  pending.is_waiting = false;
  pending.is_exhausted = true;
  ++exhausted_;
  given_up_.push_back(
      {GivenUp::Reason::deliveries, {sequence, pending.consumer_sequence, pending.deliveries}});
  return true;
}

std::optional<NextMessage> Consumer::next_new(const Stream& stream, std::uint64_t last) {
  const MessageTable& messages = stream.messages();
  while (first_round_at_ < first_round_.size()) {
    const std::uint64_t sequence = first_round_[first_round_at_];
    if (messages.has(sequence)) {
      return sequence <= last ? std::optional(NextMessage{sequence, 1}) : std::nullopt;
    }
    ++first_round_at_;
  }
  ahead_ = std::max(ahead_, next_);
  const std::vector<std::string>& patterns = wanted_.patterns();
  if (patterns.size() == 1 && !has_wildcard(patterns.front())) {
    const StreamSubject* const subject = messages.subjects().find(patterns.front());
    ahead_ = subject == nullptr ? messages.end() : messages.next_of(*subject, ahead_);
  } else {
    ahead_ = messages.next(ahead_);
    for (std::size_t looked_at = 0; ahead_ <= last && !wanted_.wants(messages.at(ahead_).subject);
         ++looked_at) {
      if (looked_at == looked_at_max) {
        is_looking_ = true;
        return std::nullopt;
      }
      ahead_ = messages.next(ahead_ + 1);
    }
  }
  return ahead_ <= last ? std::optional(NextMessage{ahead_, 1}) : std::nullopt;
}

void Consumer::pass_over(const Stream& stream, std::uint64_t sequence) {
  const MessageTable& messages = stream.messages();
  for (std::uint64_t at = messages.next(next_); at < sequence; at = messages.next(at + 1)) {
    left_ -= left_ > 0 && wanted_.wants(messages.at(at).subject) ? 1 : 0;
    next_ = at + 1;
  }
}

std::uint64_t Consumer::deliver(const NextMessage& message, Instant now, WallTime wall) {
  const std::uint64_t consumer_sequence = ++delivered_.consumer;
  const Instant due = now + patience(message.deliveries);
  delivered_.last_active = wall;
  if (message.deliveries > 1) {
    const auto found = pending_.find(message.sequence);
    ensure(found != pending_.end(), "what is handed out again is pending");
    found->second.deliveries = message.deliveries;
    found->second.due = due;
    found->second.is_waiting = false;
    again_.erase(message.sequence);
    next_due_ = std::min(next_due_, due);
    return consumer_sequence;
  }
  ensure(left_ > 0, "a message that is handed out was counted");
  --left_;
  while (first_round_at_ < first_round_.size() &&
         first_round_[first_round_at_] < message.sequence) {
    ++first_round_at_;  // gone meanwhile
  }
  if (first_round_at_ < first_round_.size()) {
    ++first_round_at_;
  } else {
    next_ = message.sequence + 1;
  }
  delivered_.stream = std::max(delivered_.stream, message.sequence);
  if (config_.ack_policy == AckPolicy::none) {
    ack_floor_.consumer = delivered_.consumer;
    ack_floor_.stream = delivered_.stream;
  } else {
    pending_.emplace_hint(pending_.end(), message.sequence, Pending{consumer_sequence, due});
    next_due_ = std::min(next_due_, due);
  }
  return consumer_sequence;
}

// ---- acknowledgements ---------------------------------------------------------------------------

void Consumer::drop_pending(PendingMap::iterator pending) {
  if (pending->second.is_waiting) {
    again_.erase(pending->first);
  }
  exhausted_ -= pending->second.is_exhausted ? 1 : 0;
  pending_.erase(pending);
}

// The floor rises with the message above it, and then as far as nothing is pending.
void Consumer::raise_floor(std::uint64_t consumer_sequence, std::uint64_t sequence, WallTime wall) {
  if (wall.nanoseconds != 0) {
    ack_floor_.last_active = wall;
  }
  if (pending_.empty()) {
    ack_floor_.consumer = delivered_.consumer;
    ack_floor_.stream = delivered_.stream;
  } else if (consumer_sequence == ack_floor_.consumer + 1) {
    ack_floor_.consumer = pending_.begin()->second.consumer_sequence - 1;
    ack_floor_.stream = std::max(sequence, pending_.begin()->first - 1);
  }
}

// The message itself may have left the stream since.
void Consumer::acknowledge_up_to(std::uint64_t sequence, WallTime wall,
                                 std::vector<std::uint64_t>& settled) {
  std::uint64_t consumer_sequence = 0;
  while (!pending_.empty() && pending_.begin()->first <= sequence) {
    consumer_sequence = pending_.begin()->second.consumer_sequence;
    settled.push_back(pending_.begin()->first);
    drop_pending(pending_.begin());
  }
  if (consumer_sequence > 0) {
    ack_floor_ = {consumer_sequence, sequence, wall};
  }
}

void Consumer::acknowledge(std::uint64_t sequence, WallTime wall,
                           std::vector<std::uint64_t>& settled) {
  if (config_.ack_policy == AckPolicy::all) {
    acknowledge_up_to(sequence, wall, settled);
    return;
  }
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) {
    return;
  }
  const std::uint64_t consumer_sequence = found->second.consumer_sequence;
  settled.push_back(sequence);
  drop_pending(found);
  raise_floor(consumer_sequence, sequence, wall);
}

bool Consumer::refuse(std::uint64_t sequence, Duration delay, Instant now) {
  const auto found = pending_.find(sequence);
  if (found == pending_.end() || found->second.is_exhausted) {
    return false;
  }
  Pending& pending = found->second;
  pending.is_waiting = delay.nanoseconds <= 0;
  if (pending.is_waiting) {
    again_.insert(sequence);
  } else {
    again_.erase(sequence);
    pending.due = now + delay;
    next_due_ = std::min(next_due_, pending.due);
  }
  return true;
}

void Consumer::extend(std::uint64_t sequence, Instant now) {
  const auto found = pending_.find(sequence);
  if (found != pending_.end() && !found->second.is_exhausted && !found->second.is_waiting) {
    found->second.due = now + patience(found->second.deliveries);
    next_due_ = std::min(next_due_, found->second.due);
  }
}

std::optional<PendingMessage> Consumer::find_pending(std::uint64_t sequence) const {
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) {
    return std::nullopt;
  }
  return PendingMessage{sequence, found->second.consumer_sequence, found->second.deliveries};
}

std::uint64_t Consumer::memory_bytes() const {
  std::uint64_t bytes = pending_.size() * 56 + again_.size() * 16 + first_round_.size() * 8 +
                        config_.description.size();
  for (const auto& [key, value] : config_.metadata) {
    bytes += 64 + key.size() + value.size();
  }
  for (const std::string& filter : config_.filter_subjects) {
    bytes += 64 + 2 * filter.size();
  }
  return bytes;
}

std::size_t Consumer::redelivered() const {
  return static_cast<std::size_t>(
      std::count_if(pending_.begin(), pending_.end(),
                    [](const auto& each) { return each.second.deliveries > 1; }));
}

bool Consumer::is_done_with(std::uint64_t sequence, SubjectNumber subject) const {
  if (!wanted_.wants(subject)) {
    return true;
  }
  return sequence < next_ && !is_in_first_round(sequence) &&
         pending_.find(sequence) == pending_.end();
}

// ---- checkpoints --------------------------------------------------------------------------------

void Consumer::write(PackWriter& writer) const {
  for (const SequencePair* const pair : {&delivered_, &ack_floor_}) {
    writer.number(pair->consumer);
    writer.number(pair->stream);
    writer.signed_number(pair->last_active.value_or(WallTime()).nanoseconds);
  }
  writer.number(next_);
  writer.number(left_);
  writer.number(first_round_.size() - first_round_at_);
  for (std::size_t at = first_round_at_; at < first_round_.size(); ++at) {
    writer.number(first_round_[at]);
  }
  writer.number(pending_.size());
  for (const auto& [sequence, pending] : pending_) {
    writer.number(sequence);
    writer.number(pending.consumer_sequence);
    writer.number(pending.deliveries);
    writer.truth(pending.is_exhausted);
  }
}

void Consumer::reconcile(const Stream& stream) {
  const auto is_gone = [&stream](std::uint64_t each) { return !stream.messages().has(each); };
  std::erase_if(first_round_, is_gone);
  left_ = first_round_.size() + count_from(stream, next_);
  for (const auto& [sequence, pending] : PendingMap(pending_)) {
    if (is_gone(sequence)) {
      drop_pending(pending_.find(sequence));
      raise_floor(pending.consumer_sequence, sequence, {});
    }
  }
}

bool Consumer::read(PackReader& reader, Instant now) {
  for (SequencePair* const pair : {&delivered_, &ack_floor_}) {
    pair->consumer = reader.number();
    pair->stream = reader.number();
    const WallTime last_active{reader.signed_number()};
    pair->last_active = last_active.nanoseconds == 0 ? std::nullopt : std::optional(last_active);
  }
  next_ = ahead_ = reader.number();
  left_ = reader.number();
  first_round_.clear();
  first_round_at_ = 0;
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    first_round_.push_back(reader.number());
  }
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    const std::uint64_t sequence = reader.number();
    Pending pending;
    pending.consumer_sequence = reader.number();
    pending.deliveries = static_cast<std::uint32_t>(reader.number());
    pending.is_exhausted = reader.truth();
    if (pending.consumer_sequence == 0 || pending.deliveries == 0) {
      return false;
    }
    // How long it was out is not known; it gets its time once more.
    pending.due = now + patience(pending.deliveries);
    next_due_ = std::min(next_due_, pending.due);
    exhausted_ += pending.is_exhausted ? 1 : 0;
    pending_.emplace(sequence, pending);
  }
  return !reader.failed();
}

}  // namespace rubus
