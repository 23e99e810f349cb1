#include "engine/consumer/pending_messages.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// A last delivery that timed out during a restart gets this much more time, so that the streams
// and clients that collect its advisory are back.
constexpr Duration restart_grace = seconds(2);
// With flow control acknowledgements only a reset redelivers.
constexpr Duration no_timeout = seconds(std::int64_t{100} * 365 * 24 * 3600);
// So that a worker that died is noticed although another one is paused all the time.
constexpr Duration postponement_max = seconds(30);

// The first byte of a row. A stored format.
enum class PendingRow : std::uint8_t { erased, pending, exhausted };

}  // namespace

void write_pending(PackWriter& writer, const PendingMessage& message) {
  writer.number(message.sequence);
  writer.number(message.consumer_sequence);
  writer.number(message.deliveries);
}

PendingMessage read_pending(PackReader& reader) {
  PendingMessage message;
  message.sequence = reader.number();
  message.consumer_sequence = reader.number();
  message.deliveries = static_cast<std::uint32_t>(reader.number());
  if (message.consumer_sequence == 0 || message.deliveries == 0) {
    reader.fail();
  }
  return message;
}

std::optional<std::uint64_t> PendingMessages::first_from(std::uint64_t sequence) const {
  std::optional<std::uint64_t> found;
  entries_.visit_from(sequence, [&found](std::uint64_t each, const Entry& /*entry*/) {
    found = each;
    return false;
  });
  return found;
}

Duration PendingMessages::timeout(const Entry& entry) const {
  if (entry.is_nak) {
    return entry.delay;
  }
  if (config_.ack_policy == AckPolicy::flow_control) {
    return no_timeout;
  }
  return ack_timeout(config_, entry.deliveries);
}

Instant PendingMessages::deadline(const Entry& entry) const {
  const Instant due = entry.started + timeout(entry);
  return entry.is_nak || postponed_until_ <= due
             ? due
             : std::min(postponed_until_, due + postponement_max);
}

bool PendingMessages::is_last_delivery(std::uint32_t deliveries) const {
  return config_.max_deliver > 0 && deliveries >= config_.max_deliver;
}

[[gnu::always_inline]] inline void PendingMessages::unlist(std::uint64_t sequence,
                                                           const Entry& entry) {
  if (entry.is_stopped) {
    queue_.erase(queue_key(sequence, entry));
    exhausted_.erase(sequence);
  }
}

void PendingMessages::put(const PendingMessage& message, const EventTime& time) {
  ensure(message.deliveries > 0, "a pending message was delivered");
  Entry& entry = entries_.find_or_add(message.sequence);
  unlist(message.sequence, entry);
  redelivered_ += message.deliveries > 1 ? 1U : 0U;
  redelivered_ -= entry.deliveries > 1 ? 1U : 0U;
  entry.consumer_sequence = message.consumer_sequence;
  entry.deliveries = message.deliveries;
  entry.since = time.wall;
  entry.is_nak = message.nak_delay.has_value();
  entry.delay = std::max(message.nak_delay.value_or(Duration()), Duration());
  const Duration length = timeout(entry);
  Duration age = time.age;
  if (is_last_delivery(entry.deliveries)) {
    age = std::min(age, std::max(length, restart_grace) + restart_grace * -1);
  }
  entry.started = time.now - age;
  entry.is_stopped = entry.is_nak && length == Duration();
  if (entry.is_stopped) {
    queue_.insert(queue_key(message.sequence, entry));
  } else {
    next_due_ = std::min(next_due_, entry.started + length);
  }
  record_change(message.sequence);
}

void PendingMessages::erase(std::uint64_t sequence) {
  if (const Entry* const entry = entries_.find(sequence)) {
    unlist(sequence, *entry);
    redelivered_ -= entry->deliveries > 1 ? 1U : 0U;
    entries_.erase(sequence);
    record_change(sequence);
  }
}

void PendingMessages::clear(Disposal* disposal) {
  auto older = entries_.clear_later();
  Disposal::clear(disposal, older, older.size() * 80);
  Disposal::clear(disposal, queue_, queue_.size() * 32);
  Disposal::clear(disposal, exhausted_, exhausted_.size() * 16);
  redelivered_ = 0;
  changes_.stop();
  scan_from_ = 0;
  next_due_ = Instant::never();
}

Instant PendingMessages::last_deadline() const {
  Instant last;
  entries_.visit_from(0, [&](std::uint64_t /*sequence*/, const Entry& entry) {
    // A worker that returns a message at once keeps the consumer for as long as one that crashed.
    const bool is_returned = entry.is_nak && entry.delay <= Duration();
    last = std::max(last, entry.started + (is_returned ? ack_timeout(config_, entry.deliveries)
                                                       : timeout(entry)));
    return true;
  });
  return last;
}

bool PendingMessages::is_suspended(std::uint64_t sequence) const {
  const auto ack = held_acks_.lower_bound(sequence);
  return ack != held_acks_.end() && (ack->first == sequence || config_.has_cumulative_acks());
}

bool PendingMessages::resume_timeout(std::uint64_t sequence) {
  const auto ack = held_acks_.find(sequence);
  ensure(ack != held_acks_.end(), "only a suspended timeout resumes");
  if (--ack->second > 0) {
    return false;
  }
  held_acks_.erase(ack);
  if (config_.has_cumulative_acks() && !empty() && first().sequence < sequence) {
    on_configured();
    return true;
  }
  const Entry* const entry = entries_.find(sequence);
  if (entry == nullptr || entry->is_stopped) {
    return false;
  }
  next_due_ = std::min(next_due_, deadline(*entry));
  return true;
}

void PendingMessages::resume_all_timeouts() {
  if (!held_acks_.empty()) {
    held_acks_.clear();
    on_configured();
  }
}

// The limit is fixed, so that the order of redeliveries does not depend on a step's other work.
void PendingMessages::collect_due(Instant now) {
  constexpr std::uint64_t scan_work_max = 16'384;
  constexpr std::uint64_t work_per_timeout = 7;
  if (now < next_due()) {
    return;
  }
  if (scan_from_ == 0) {
    next_due_ = Instant::never();
  }
  std::uint64_t work = 0;
  entries_.visit_from(std::exchange(scan_from_, 0), [&](std::uint64_t sequence, Entry& entry) {
    if (++work > scan_work_max) {
      scan_from_ = sequence;
      scan_resumes_at_ = now + nanoseconds(1);
      return false;
    }
    if (entry.is_stopped) {
      return true;
    }
    if (const Instant due = deadline(entry); due > now) {
      next_due_ = std::min(next_due_, due);
      return true;
    }
    work += work_per_timeout;
    if (is_suspended(sequence)) {
      return true;
    }
    if (is_last_delivery(entry.deliveries)) {
      exhaust(describe(sequence, entry));
    } else {
      entry.is_stopped = true;
      entry.delay = timeout(entry);
      queue_.insert(queue_key(sequence, entry));
    }
    return true;
  });
}

bool PendingMessages::is_queued(std::uint64_t sequence) const {
  const Entry* const entry = entries_.find(sequence);
  return entry != nullptr && queue_.contains(queue_key(sequence, *entry));
}

std::optional<NextMessage> PendingMessages::next_redelivery(Instant now) {
  collect_due(now);
  while (!queue_.empty()) {
    const std::uint64_t sequence = queue_.begin()->second;
    const PendingMessage message = describe(sequence, *entries_.find(sequence));
    if (!is_last_delivery(message.deliveries)) {
      return NextMessage{message.sequence, message.deliveries + 1};
    }
    exhaust(message);  // a NAK after its last delivery
  }
  return std::nullopt;
}

void PendingMessages::stop_timer(std::uint64_t sequence) {
  Entry* const entry = entries_.find(sequence);
  ensure(entry != nullptr, "only a pending message has a timer");
  const bool was_exhausted = exhausted_.contains(sequence);
  unlist(sequence, *entry);
  entry->is_stopped = true;
  if (was_exhausted) {
    record_change(sequence);
  }
}

void PendingMessages::requeue(std::uint64_t sequence) {
  const Entry* const entry = entries_.find(sequence);
  if (entry != nullptr && entry->is_stopped && !exhausted_.contains(sequence)) {
    queue_.insert(queue_key(sequence, *entry));
  }
}

void PendingMessages::exhaust(const PendingMessage& message) {
  stop_timer(message.sequence);
  exhausted_.insert(message.sequence);
  record_change(message.sequence);
  given_up_.push_back({GivenUp::Reason::deliveries, message});
}

void PendingMessages::write(PackWriter& writer) const {
  writer.number(size());
  for_each([&](const PendingMessage& message) {
    write_pending(writer, message);
    writer.truth(exhausted_.contains(message.sequence));
  });
  // Releases before feature level 2 stop reading here.
  for_each([&writer](const PendingMessage& message) {
    writer.signed_number(message.since.nanoseconds);
    writer.signed_number(message.nak_delay.value_or(Duration{-1}).nanoseconds);
  });
}

// The timers follow the whole list of messages. A second reader spares a copy of that list.
bool PendingMessages::read(PackReader& reader, Instant now, WallTime wall) {
  const std::uint64_t count = reader.count();
  PackReader listed = reader;
  for (std::uint64_t left = count; left > 0 && !reader.failed(); --left) {
    read_pending(reader);
    reader.truth();
  }
  const bool has_timers = !reader.is_done();  // without them each timer restarts
  for (std::uint64_t left = count; left > 0 && !reader.failed(); --left) {
    PendingMessage message = read_pending(listed);
    message.since = has_timers ? WallTime{reader.signed_number()} : wall;
    if (const std::int64_t delay = has_timers ? reader.signed_number() : -1; delay >= 0) {
      message.nak_delay = Duration{delay};
    }
    put(message, EventTime::recorded(message.since, now, wall));
    if (listed.truth()) {
      stop_timer(message.sequence);
      exhausted_.insert(message.sequence);
    }
  }
  return has_timers;
}

void PendingMessages::write_row(PackWriter& writer, std::uint64_t sequence,
                                const Entry& entry) const {
  const bool is_exhausted = entry.is_stopped && exhausted_.contains(sequence);
  writer.byte(
      static_cast<std::uint8_t>(is_exhausted ? PendingRow::exhausted : PendingRow::pending));
  write_pending(writer, describe(sequence, entry));
  writer.signed_number(entry.since.nanoseconds);
  writer.signed_number(entry.is_nak ? entry.delay.nanoseconds : -1);
}

[[gnu::always_inline]] inline void PendingMessages::record_change(std::uint64_t sequence) {
  changes_.record(row_bytes(), [this, sequence](std::string& changes) {
    PackWriter writer(changes);
    if (const Entry* const entry = entries_.find(sequence)) {
      write_row(writer, sequence, *entry);
    } else {
      writer.byte(static_cast<std::uint8_t>(PendingRow::erased));
      writer.number(sequence);
    }
  });
}

std::uint64_t PendingMessages::copy_rows(std::uint64_t from, std::uint64_t bytes,
                                         std::string& rows) const {
  PackWriter writer(rows);
  std::uint64_t next = 0;
  entries_.visit_from(from, [&](std::uint64_t sequence, const Entry& entry) {
    if (rows.size() >= bytes) {
      next = sequence;
      return false;
    }
    write_row(writer, sequence, entry);
    return true;
  });
  return next;
}

bool PendingMessages::apply_rows(std::string_view rows, Instant now, WallTime wall) {
  PackReader reader(rows);
  while (!reader.failed() && !reader.is_done()) {
    const PendingRow kind{reader.byte()};
    if (kind == PendingRow::erased) {
      erase(reader.number());
      continue;
    }
    PendingMessage row = read_pending(reader);
    row.since = WallTime{reader.signed_number()};
    if (const std::int64_t delay = reader.signed_number(); delay >= 0) {
      row.nak_delay = Duration{delay};
    }
    if (reader.failed() || kind > PendingRow::exhausted) {
      return false;
    }
    put(row, EventTime::recorded(row.since, now, wall));
    if (kind == PendingRow::exhausted) {
      stop_timer(row.sequence);
      exhausted_.insert(row.sequence);
    }
  }
  return !reader.failed();
}

}  // namespace rubus
