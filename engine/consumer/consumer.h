// Consumer: how far somebody has read a stream, what was handed out and not yet acknowledged, and
// what comes next.
//
// It decides which message is next; handing it out, and to whom, is the business of who asks. What
// changes its state is reported as progress, from which the same state is made again after a
// restart. Invariants: a message is pending from its delivery until it is acknowledged, given up or
// gone from the stream; messages not yet handed out are counted exactly (num_pending); with
// messages to hand out, room for acknowledgements and somebody waiting, next() finds one. Source:
// jetstream_api.md sections 4 and 5.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/consumer/consumer_event.h"
#include "engine/consumer/dead_letters.h"
#include "engine/consumer/deferred_messages.h"
#include "engine/consumer/unread_messages.h"

namespace rubus {

class KeyOrder;

// Sequences count deliveries of the consumer, and messages of the stream.
struct SequencePair {
  std::uint64_t consumer = 0;
  std::uint64_t stream = 0;
  std::optional<WallTime> last_active;
};

// A consumer's progress in the terms of a backup.
struct ConsumerPosition {
  SequencePair delivered;
  SequencePair ack_floor;
  std::vector<PendingMessage> pending;
  std::vector<PendingMessage> dead_letters;  // have reached max_deliver
};

class Consumer {
 public:
  // `saved`: read() or restore() follows.
  enum class Start : std::uint8_t { by_policy, saved };

  // Finds where such a consumer starts. Returns false after requesting an index page or a slice.
  static bool load_start(const ConsumerConfig& config, const Stream& stream);
  // `number` tells the consumers of a stream apart and is never given again.
  Consumer(std::uint32_t number, std::string name, ConsumerConfig config, WallTime created,
           const Stream& stream, Start start = Start::by_policy);
  ~Consumer();
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  std::uint32_t number() const { return number_; }
  const std::string& name() const { return name_; }
  const ConsumerConfig& config() const { return config_; }
  std::uint32_t config_changes() const { return config_changes_; }  // since it was constructed
  WallTime created() const { return created_; }
  const SequencePair& delivered() const { return delivered_; }
  const SequencePair& ack_floor() const { return ack_floor_; }
  const UnreadMessages& unread() const { return unread_; }
  UnreadMessages& unread() { return unread_; }
  const MessageFilter& filter() const { return unread_.filter(); }
  const PendingMessages& pending() const { return pending_; }
  PendingMessages& pending() { return pending_; }  // for timers; the log changes the rest
  const DeferredMessages& deferred() const { return deferred_; }
  const DeadLetters& dead_letters() const { return dead_; }
  DeadLetters& dead_letters() { return dead_; }  // for checkpoints
  const LeavingMessages& leaving() const { return dead_.leaving(); }
  void mark_spent(std::uint64_t sequence) { dead_.leaving().mark_spent(sequence); }
  // A delivery reserves what its message costs as a dead letter, because a failure cannot be
  // refused.
  std::uint64_t leaving_reserve_each() const {
    return config_.settings.dead_letter.empty() ? 0 : LeavingMessages::bytes_each;
  }
  std::uint64_t delivery_bytes() const;
  // To be handed out for the first time.
  std::uint64_t left() const {
    return unread_.size() + unread_.replaced().count() + deferred_.undelivered();
  }
  // The same in the committed stream. See ADR 174.
  std::uint64_t backlog() const {
    return left() - std::min(left(), unread_.uncommitted()) + unread_.committed_displaced();
  }
  bool has_next() const { return left() > 0 || pending_.queued() > 0; }
  // False if it is done with every message of the stream.
  bool needs_messages() const {
    return left() > 0 || unread_.is_counting() || !pending_.empty() || !dead_.empty();
  }
  // What a leader has left for its successor, until a leader serves again. Not in checkpoints.
  const std::string& handover() const { return handover_; }
  // The text of the last ConsumerEvent::Kind::endless_pulls.
  const std::string& endless_pulls() const { return endless_pulls_; }
  std::uint64_t memory_bytes() const;  // an estimate
  // False only if it tracks no message that only an earlier filter matched.
  bool tracks_unmatched() const;

  void configure(ConsumerConfig config);

  // News of the stream. What is given up by them is left in PendingMessages::given_up().
  void on_removed(const Stream::Removed& removed);
  // Nothing is left; the next message will be `next`.
  void on_emptied(std::uint64_t next);

  // What to hand out now, up to and with `last`; `now` moves what was not acknowledged in time back
  // into the line.
  NextChoice next(std::uint64_t last, Instant now);
  // Until it is set to null, `order` hears of every message that is finished or removed.
  void set_key_order(KeyOrder* order) { key_order_ = order; }
  void deliver(const NextMessage& message, const EventTime& time);
  // For a delivery of a message that this replica does not know; see ADR 83.
  void count_delivery(WallTime wall) {
    ++delivered_.consumer;
    delivered_.last_active = wall;
  }

  // Acknowledgements. Sequences of the stream that were settled by it are appended to `settled`.
  void acknowledge(std::uint64_t sequence, WallTime wall, std::vector<std::uint64_t>& settled);
  // An event for a message that is not pending does nothing.
  void apply(const ConsumerEvent& event, const EventTime& time);
  void set_last_ack_time(WallTime wall) { ack_floor_.last_active = wall; }
  // Finds dead letters too, which can still be acknowledged.
  std::optional<PendingMessage> find_pending(std::uint64_t sequence) const;
  // Nobody needs to keep the message for this consumer.
  bool is_done_with(std::uint64_t sequence, SubjectNumber subject) const;

  // For checkpoints: everything but name, number and configuration. Without `has_tables` the
  // pending messages and dead letters are left out, and must be in place before read().
  void write(PackWriter& writer, bool has_tables = true) const;
  // About what write() adds.
  std::uint64_t checkpoint_bytes() const;
  bool read(PackReader& reader, Instant now, WallTime wall = {});
  // For a new Start::saved one. Positions are clamped to the stream, and missing messages dropped.
  void restore(const ConsumerPosition& position, Instant now, WallTime wall);
  // After read(), if the stream has lost messages since the checkpoint (`rubus repair`).
  void reconcile();

  template <class V>
  void visit(V& v) const {
    v("number", number_);
    v("delivered_consumer", delivered_.consumer);
    v("delivered_stream", delivered_.stream);
    v("floor_consumer", ack_floor_.consumer);
    v("floor_stream", ack_floor_.stream);
    v("left", unread_.size());
    v("next", unread_.next_sequence());
    pending_.for_each([&v](const PendingMessage& message) {
      v("pending", message.sequence);
      v("deliveries", message.deliveries);
    });
    dead_.for_each([&v](const PendingMessage& each) { v("dead_letter", each.sequence); });
    if (!deferred_.empty() || leaving().was_used()) {
      v("deferred", deferred_.undelivered());
      v("leaving", std::uint64_t{leaving().all().size()});
      v("moved", leaving().moved());
      v("lost", leaving().lost());
    }
  }

 private:
  void start_positions();
  void forget_delivered(std::uint64_t repeated_from);
  void count_lost_dead_letters(std::uint64_t staying);
  void note_first_delivery(std::uint64_t sequence, const EventTime& time);
  void reset(const ConsumerEvent& event);
  void reselect();
  void deliver_replaced(std::uint64_t sequence, const EventTime& time);
  void skip(std::uint64_t sequence);
  void set_aside(const ConsumerEvent& event);
  void erase_pending(std::uint64_t sequence);
  void drop(std::uint64_t sequence, LeavingMessages::End how);
  bool erase_dead_letter(std::uint64_t sequence, LeavingMessages::End how);
  // Those of the pending, held and dead messages, in that order, for which `test` holds.
  template <class Test>
  std::vector<std::uint64_t> select_unfinished(const Test& test) const;

  const std::uint32_t number_;
  const std::string name_;
  ConsumerConfig config_;
  WallTime created_;
  std::uint32_t config_changes_ = 0;
  bool may_track_unmatched_;
  Disposal* const disposal_;  // may be null

  SequencePair delivered_;
  SequencePair ack_floor_;
  UnreadMessages unread_;
  PendingMessages pending_{config_};
  DeferredMessages deferred_;
  DeadLetters dead_;
  KeyOrder* key_order_ = nullptr;
  std::string handover_;
  std::string endless_pulls_;
};

// The ack floor for clients. After deliveries out of order it visits every pending message.
SequencePair reported_ack_floor(const Consumer& consumer);
// Where a reset without a sequence starts.
std::uint64_t first_unacknowledged(const Consumer& consumer);
// True if that lies beyond messages that wait for a dead-letter stream.
bool would_reset_skip_dead_letters(const Consumer& consumer);
std::size_t count_redelivered(const Consumer& consumer);
ConsumerPosition saved_position(const Consumer& consumer);

}  // namespace rubus
