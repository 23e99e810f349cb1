// PendingMessages: the messages that a consumer has delivered and that await an acknowledgement.
//
// A deadline is a start time plus the timeout that the current configuration gives, so an update
// applies to messages in flight. Timers run on the monotonic clock; the wall time of each start is
// kept for checkpoints. See engine/decisions/0035-consumer-events.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/change_recorder.h"
#include "engine/base/packed.h"
#include "engine/base/sequence_map.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/consumer/consumer_config.h"
#include "engine/stream/trim/disposal.h"

namespace rubus {

// When something happened, as seen by the server that applies it.
struct EventTime {
  Instant now;
  WallTime wall;      // of the event
  Duration age = {};  // zero on the leader

  // For a time from a log or checkpoint. One that is unknown or in the future counts as now.
  static EventTime recorded(WallTime then, Instant current, WallTime current_wall) {
    const bool is_past = then.nanoseconds > 0 && then < current_wall;
    return {current, then, is_past ? current_wall - then : Duration()};
  }
};

struct PendingMessage {
  std::uint64_t sequence = 0;
  std::uint64_t consumer_sequence = 0;  // of its first delivery
  std::uint32_t deliveries = 0;
  WallTime since = {};  // of the last delivery, progress report or NAK
  std::optional<Duration> nak_delay = std::nullopt;
};

struct NextMessage {
  std::uint64_t sequence = 0;
  std::uint32_t deliveries = 1;  // with this one
};

// A message that nobody will acknowledge any more.
struct GivenUp {
  enum class Reason : std::uint8_t { deliveries, removed, purged };

  Reason reason = Reason::deliveries;  // as many as may be; or it is gone from the stream
  PendingMessage message;
};

// How long the consumer waits for the ack of that delivery.
inline Duration ack_timeout(const ConsumerConfig& config, std::uint32_t deliveries) {
  if (config.backoff.empty()) {
    return config.ack_wait;
  }
  const std::size_t step = std::min<std::size_t>(deliveries, config.backoff.size()) - 1;
  // The first value takes the place of `ack_wait`, for which 0 means the default.
  return step == 0 && config.backoff[0] == Duration() ? ack_wait_default : config.backoff[step];
}

// Without `since` and `nak_delay`.
void write_pending(PackWriter& writer, const PendingMessage& message);
PendingMessage read_pending(PackReader& reader);

class PendingMessages {
 public:
  static constexpr std::uint64_t checkpoint_bytes_each = 24;
  // Includes a place in the redelivery queue, which a timeout fills without asking for memory, and
  // the two copies of a checkpoint.
  static constexpr std::uint64_t bytes_each = 112 + 2 * checkpoint_bytes_each;

  explicit PendingMessages(const ConsumerConfig& config) : config_(config) {}

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  bool contains(std::uint64_t sequence) const { return entries_.contains(sequence); }
  std::optional<PendingMessage> find(std::uint64_t sequence) const {
    const Entry* const entry = entries_.find(sequence);
    return entry == nullptr ? std::nullopt : std::optional(describe(sequence, *entry));
  }
  PendingMessage first() const {
    const auto [sequence, entry] = entries_.first();
    return describe(sequence, entry);
  }
  std::optional<std::uint64_t> first_from(std::uint64_t sequence) const;
  template <class Visit>
  void for_each(const Visit& visit) const {
    entries_.visit_from(0, [&visit](std::uint64_t sequence, const Entry& entry) {
      visit(describe(sequence, entry));
      return true;
    });
  }
  std::uint64_t memory_bytes() const { return size() * bytes_each; }
  std::size_t redelivered() const { return redelivered_; }
  // Exhausted messages count only if they are about to leave for a dead-letter stream.
  std::size_t unacknowledged() const {
    return size() - (config_.settings.dead_letter.empty() ? exhausted_.size() : 0);
  }
  // How many more may be out without an acknowledgement.
  std::uint64_t room() const {
    if (config_.ack_policy == AckPolicy::none) {
      return std::numeric_limits<std::uint64_t>::max();
    }
    // What is out takes memory, so that "no bound" has one, too.
    constexpr std::int64_t pending_max = 1'000'000;
    const std::int64_t wanted = config_.max_ack_pending;
    const std::uint64_t most =
        static_cast<std::uint64_t>(wanted <= 0 ? pending_max : std::min(wanted, pending_max));
    return most - std::min<std::uint64_t>(most, unacknowledged());
  }

  // Adds or replaces the message and starts its timer at `time`.
  void put(const PendingMessage& message, const EventTime& time);
  void erase(std::uint64_t sequence);
  void clear(Disposal* disposal = nullptr);
  // The configured timeouts may have changed.
  void on_configured() { next_due_ = empty() ? Instant::never() : Instant(); }

  // No acknowledgement times out before `until`, unless it is long overdue. NAK delays stay exact.
  void postpone_timeouts(Instant until) { postponed_until_ = until; }

  // While an ack waits in the leader, the messages that it covers do not time out. Each call needs
  // one of resume_timeout(), which returns true if a message may be due earlier again.
  void suspend_timeout(std::uint64_t sequence) { ++held_acks_[sequence]; }
  bool resume_timeout(std::uint64_t sequence);
  void resume_all_timeouts();
  bool has_held_acks() const { return !held_acks_.empty(); }

  Instant next_due() const { return scan_from_ == 0 ? next_due_ : scan_resumes_at_; }
  Instant last_deadline() const;
  // Queues what is due for redelivery. Gives up the messages that have reached max_deliver instead.
  // A large table takes several steps, during which next_due() is the next instant.
  void collect_due(Instant now);
  std::size_t queued() const { return queue_.size(); }
  bool is_queued(std::uint64_t sequence) const;
  // The one that became due first, so a message that always fails starves no other.
  std::optional<NextMessage> next_redelivery(Instant now);
  bool is_last_delivery(std::uint32_t deliveries) const;
  void stop_timer(std::uint64_t sequence);
  // Undoes stop_timer() for a message that was queued. Does nothing if it has changed since.
  void requeue(std::uint64_t sequence);
  // Their timers are stopped for good. They stay here until the log makes them dead letters.
  const SortedSet<std::uint64_t>& exhausted() const { return exhausted_; }
  std::vector<GivenUp>& given_up() { return given_up_; }

  void write(PackWriter& writer) const;
  // Returns false for the short form of releases before feature level 2, which nothing follows.
  bool read(PackReader& reader, Instant now, WallTime wall);

  // For a PartChain. A change is the new row of a message, or says that it has none.
  ChangeRecorder& changes() { return changes_; }
  std::uint64_t row_bytes() const { return size() * row_bytes_each; }
  std::uint64_t copy_rows(std::uint64_t from, std::uint64_t bytes, std::string& rows) const;
  bool apply_rows(std::string_view rows, Instant now, WallTime wall);

 private:
  static constexpr std::uint64_t row_bytes_each = 20;

  struct Entry {
    std::uint64_t consumer_sequence = 0;
    Instant started;
    WallTime since;
    Duration delay;  // of a NAK, or the timeout that has queued it
    std::uint32_t deliveries = 0;
    bool is_nak = false;
    bool is_stopped = false;  // in queue_ or exhausted_
  };

  static PendingMessage describe(std::uint64_t sequence, const Entry& entry) {
    return {sequence, entry.consumer_sequence, entry.deliveries, entry.since,
            entry.is_nak ? std::optional(entry.delay) : std::nullopt};
  }
  // The wall time at which it became due, and its sequence.
  using QueueKey = std::pair<std::uint64_t, std::uint64_t>;
  static QueueKey queue_key(std::uint64_t sequence, const Entry& entry) {
    return {static_cast<std::uint64_t>(entry.since.nanoseconds) +
                static_cast<std::uint64_t>(entry.delay.nanoseconds),
            sequence};
  }
  Duration timeout(const Entry& entry) const;
  Instant deadline(const Entry& entry) const;
  bool is_suspended(std::uint64_t sequence) const;
  void unlist(std::uint64_t sequence, const Entry& entry);
  void exhaust(const PendingMessage& message);
  void write_row(PackWriter& writer, std::uint64_t sequence, const Entry& entry) const;
  void record_change(std::uint64_t sequence);

  const ConsumerConfig& config_;
  SequenceMap<Entry> entries_;
  SortedSet<QueueKey> queue_;
  SortedSet<std::uint64_t> exhausted_;
  Instant next_due_ = Instant::never();  // no deadline is earlier, except from scan_from_ on
  std::uint64_t scan_from_ = 0;          // where collect_due() continues; 0: it has finished
  Instant scan_resumes_at_;
  Instant postponed_until_;
  SortedMap<std::uint64_t, std::uint32_t> held_acks_;  // how many, by sequence
  std::vector<GivenUp> given_up_;
  std::size_t redelivered_ = 0;  // entries with more than one delivery
  ChangeRecorder changes_;
};

}  // namespace rubus
