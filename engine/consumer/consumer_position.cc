// A consumer's position as clients, backups and `rubus repair` see it.
#include <algorithm>
#include <iterator>

#include "engine/consumer/consumer.h"

namespace rubus {

// A redriven copy can lie beyond stored messages that are unread, held back or pending. Its
// delivery and its ack then raise the consumer's positions above those.
std::uint64_t Consumer::below_unfinished(std::uint64_t sequence) const {
  std::optional<std::uint64_t> pending = pending_.first_from(0);
  while (pending.has_value() && deferred_.contains(*pending)) {
    pending = pending_.first_from(*pending + 1);
  }
  const SortedSet<std::uint64_t>& held = deferred_.held();
  const std::uint64_t unread = held.empty() ? first_unread() : *held.begin();
  return std::min({sequence + 1, unread, pending.value_or(unread)}) - 1;
}

std::uint64_t Consumer::first_unacknowledged() const {
  const bool is_settled = pending_.empty() && deferred_.held().empty();
  return below_unfinished((is_settled ? delivered_ : ack_floor_).stream) + 1;
}

SequencePair Consumer::reported_ack_floor() const {
  SequencePair floor = ack_floor_;
  floor.stream = below_unfinished(floor.stream);
  if (!config_.settings.order_by.empty()) {
    floor.consumer = delivered_.consumer;
    pending_.for_each([&floor](const PendingMessage& each) {
      floor.consumer = std::min(floor.consumer, each.consumer_sequence - 1);
    });
  }
  return floor;
}

ConsumerPosition Consumer::position() const {
  ConsumerPosition result{delivered_, reported_ack_floor(), {}, {}};
  result.pending.reserve(pending_.size());
  result.dead_letters.reserve(dead_letters_.size() + pending_.exhausted().size());
  pending_.for_each([&](const PendingMessage& message) {
    const bool is_dead = pending_.exhausted().contains(message.sequence);
    (is_dead ? result.dead_letters : result.pending).push_back(message);
  });
  for (const auto& [sequence, dead] : dead_letters_) {
    result.dead_letters.push_back({sequence, dead.consumer_sequence, dead.deliveries});
  }
  return result;
}

void Consumer::restore(const ConsumerPosition& position, const Stream& stream, Instant now,
                       WallTime wall) {
  reset(std::min(position.delivered.stream, stream.last_sequence()) + 1);
  delivered_ = {position.delivered.consumer, next_ - 1, position.delivered.last_active};
  ack_floor_ = {std::min(position.ack_floor.consumer, delivered_.consumer),
                std::min(position.ack_floor.stream, delivered_.stream),
                position.ack_floor.last_active};
  const auto sanitized = [](PendingMessage message) {
    message.consumer_sequence = std::max<std::uint64_t>(message.consumer_sequence, 1);
    message.deliveries = std::clamp<std::uint32_t>(message.deliveries, 1, 1U << 30U);
    return message;
  };
  for (const PendingMessage& message : position.pending) {
    if (message.sequence < next_ && config_.ack_policy != AckPolicy::none) {
      pending_.put(sanitized(message), EventTime::recorded(message.since, now, wall));
    }
  }
  for (const PendingMessage& each : position.dead_letters) {
    if (each.sequence < next_ && !pending_.contains(each.sequence)) {
      const PendingMessage message = sanitized(each);
      dead_letters_[message.sequence] = {message.consumer_sequence, message.deliveries};
    }
  }
  reconcile(stream);
}

void Consumer::reconcile(const Stream& stream) {
  const auto is_gone = [&](std::uint64_t each) {
    return !stream.messages().has(each) && deferred_.find_copy(each) == nullptr;
  };
  std::vector<std::uint64_t> initial;
  first_round_.for_each([&](std::uint64_t each) {
    if (!is_gone(each)) {
      initial.push_back(each);
    }
  });
  first_round_ = InitialSequences(initial);
  left_ = first_round_.size() + count_.begin(filter_, next_);
  std::vector<std::uint64_t> gone;
  pending_.for_each([&](const PendingMessage& message) {
    if (is_gone(message.sequence)) {
      gone.push_back(message.sequence);
    }
  });
  std::ranges::copy_if(deferred_.held(), std::back_inserter(gone), is_gone);
  for (const std::uint64_t sequence : gone) {
    deferred_.release(sequence);
    drop(sequence, LeavingMessages::End::lost);
  }
  for (auto at = dead_letters_.begin(); at != dead_letters_.end();) {
    const std::uint64_t sequence = at->first;
    if (is_gone(sequence)) {
      erase_dead_letter(sequence, LeavingMessages::End::lost);
    }
    at = dead_letters_.upper_bound(sequence);
  }
}

}  // namespace rubus
