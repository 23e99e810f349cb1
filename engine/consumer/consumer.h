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

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/consumer/consumer_config.h"
#include "engine/consumer/consumer_event.h"
#include "engine/consumer/deferred_messages.h"
#include "engine/consumer/initial_sequences.h"
#include "engine/consumer/leaving_messages.h"
#include "engine/consumer/pending_messages.h"
#include "engine/stream/match_count.h"
#include "engine/stream/stream.h"
#include "engine/stream/subject_filter.h"

namespace rubus {

class KeyOrder;

// Sequences count deliveries of the consumer, and messages of the stream.
struct SequencePair {
  std::uint64_t consumer = 0;
  std::uint64_t stream = 0;
  std::optional<WallTime> last_active;
};

struct NextMessage {
  std::uint64_t sequence = 0;
  std::uint32_t deliveries = 1;  // with this one
};

// A consumer's progress in the terms of a backup.
struct ConsumerPosition {
  SequencePair delivered;
  SequencePair ack_floor;
  std::vector<PendingMessage> pending;
  std::vector<PendingMessage> dead_letters;  // have reached max_deliver
};

// A message that nobody will acknowledge any more.
struct GivenUp {
  enum class Reason : std::uint8_t { deliveries, removed, purged };

  Reason reason = Reason::deliveries;  // as many as may be; or it is gone from the stream
  PendingMessage message;
};

class Consumer {
 public:
  // `saved`: read() or restore() follows.
  enum class Start : std::uint8_t { by_policy, saved };

  // Returns false after requesting the index page that tells where such a consumer starts.
  static bool load_start(const ConsumerConfig& config, const Stream& stream);
  // `number` tells the consumers of a stream apart and is never given again.
  Consumer(std::uint32_t number, std::string name, ConsumerConfig config, WallTime created,
           const Stream& stream, Start start = Start::by_policy);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  std::uint32_t number() const { return number_; }
  const std::string& name() const { return name_; }
  const ConsumerConfig& config() const { return config_; }
  WallTime created() const { return created_; }
  const SequencePair& delivered() const { return delivered_; }
  const SequencePair& ack_floor() const { return ack_floor_; }
  // The same for clients. After deliveries out of order it visits every pending message.
  SequencePair reported_ack_floor() const;
  // To be handed out for the first time.
  std::uint64_t left() const { return left_ + deferred_.undelivered(); }
  // While it waits for index pages, left() is an estimate and the leader delivers nothing.
  bool is_counting() const { return !count_.is_done(); }
  bool continue_counting() { return count_.advance(filter_, left_); }
  bool has_next() const { return left() > 0 || !pending_.queued().empty(); }
  const PendingMessages& pending() const { return pending_; }
  const DeferredMessages& deferred() const { return deferred_; }
  const LeavingMessages& leaving() const { return leaving_; }
  // No message below it will be delivered for the first time, unless it is deferred or is the last
  // of its subject.
  std::uint64_t next_sequence() const { return next_; }
  // It has delivered, held back or skipped every message below it.
  std::uint64_t first_unread() const { return first_round_.empty() ? next_ : first_round_.front(); }
  // Where a reset without a sequence starts.
  std::uint64_t first_unacknowledged() const;
  std::size_t unacknowledged() const {
    const bool counts_exhausted = !config_.settings.dead_letter.empty();  // they are about to leave
    return pending_.size() - (counts_exhausted ? 0 : pending_.exhausted().size());
  }
  std::size_t dead_letters() const { return dead_letters_.size(); }
  // False if it is done with every message of the stream.
  bool needs_messages() const {
    return left() > 0 || is_counting() || !pending_.empty() || !dead_letters_.empty();
  }
  std::size_t redelivered() const;
  std::uint64_t memory_bytes() const;  // an estimate
  bool wants(SubjectNumber subject) const { return filter_.matches(subject); }
  const MessageFilter& filter() const { return filter_; }
  // False only if it tracks no message that only an earlier filter matched.
  bool tracks_unmatched() const;

  void configure(ConsumerConfig config, const Stream& stream);

  // News of the stream. What is given up by them is left in given_up().
  // Returns true if it will deliver the message.
  bool on_stored(std::uint64_t sequence, const StreamSubject& subject);
  void on_removed(const Stream::Removed& removed);
  // Nothing is left; the next message will be `next`.
  void on_emptied(std::uint64_t next);

  // What to hand out now, up to and with `last`; `now` moves what was not acknowledged in time back
  // into the line. Looks at a bounded number of messages: nothing although is_looking() means to
  // ask again.
  std::optional<NextMessage> next(const Stream& stream, std::uint64_t last, Instant now);
  // The first and last step of next(), for a leader that chooses by key.
  std::optional<NextMessage> next_redelivery(Instant now);
  std::optional<NextMessage> next_unread(const Stream& stream, std::uint64_t last);
  // Takes a due message out of the redelivery queue and puts it back. Only the leader does so.
  void postpone_redelivery(std::uint64_t sequence) { pending_.stop_timer(sequence); }
  void resume_redelivery(std::uint64_t sequence) {
    if (!leaving_.contains(sequence)) {
      pending_.requeue(sequence);
    }
  }
  // Until it is set to null, `order` hears of every message that is finished or removed.
  void set_key_order(KeyOrder* order) { key_order_ = order; }
  bool is_looking() const { return is_looking_; }
  // It was handed out; returns the number of this delivery.
  std::uint64_t deliver(const NextMessage& message, const EventTime& time);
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

  // Of a log that is read again: a delivery of this message can have happened.
  bool may_have_delivered(std::uint64_t sequence) const {
    return left_ > 0 || is_counting() || pending_.contains(sequence) ||
           deferred_.contains(sequence);
  }

  // For a delivery of a message that this replica does not know; see ADR 83.
  void count_delivery(WallTime wall) {
    ++delivered_.consumer;
    delivered_.last_active = wall;
  }

  // During replay: undelivered messages below `sequence` no longer count as left. Returns false
  // after requesting an index page; the next call continues.
  bool pass_over(const Stream& stream, std::uint64_t sequence);

  // Acknowledgements. Sequences of the stream that were settled by it are appended to `settled`.
  void acknowledge(std::uint64_t sequence, WallTime wall, std::vector<std::uint64_t>& settled);
  // An event for a message that is not pending does nothing.
  void apply(const ConsumerEvent& event, const EventTime& time);
  void set_last_ack_time(WallTime wall) { ack_floor_.last_active = wall; }
  // Finds dead letters too, which can still be acknowledged.
  std::optional<PendingMessage> find_pending(std::uint64_t sequence) const;
  // Nobody needs to keep the message for this consumer.
  bool is_done_with(std::uint64_t sequence, SubjectNumber subject) const;
  // Unlike is_done_with(), false for a message that a filter or a reset may have skipped.
  bool has_acknowledged(std::uint64_t sequence, SubjectNumber subject) const {
    return sequence >= gapless_from_ && wants(subject) && is_done_with(sequence, subject);
  }
  std::optional<std::uint64_t> first_dead_letter() const {
    return dead_letters_.empty() ? std::nullopt : std::optional(dead_letters_.begin()->first);
  }

  // The first dead letter that is not leaving. Visits the leaving ones.
  std::optional<std::uint64_t> first_staying_dead_letter() const;
  bool has_pending_leaving() const { return leaving_.all().size() > set_aside_; }

  // When what was handed out and not acknowledged waits again, or is given up.
  Instant next_due() const { return pending_.next_due(); }
  void collect_due(Instant now);
  void postpone_timeouts(Instant until) { pending_.postpone_timeouts(until); }
  std::vector<GivenUp>& given_up() { return given_up_; }

  // For checkpoints: everything but name, number and configuration.
  void write(PackWriter& writer) const;
  // About what write() adds.
  std::uint64_t checkpoint_bytes() const;
  bool read(PackReader& reader, Instant now, WallTime wall = {});
  ConsumerPosition position() const;
  // Replaces the progress. Positions are clamped to the stream, and missing messages dropped.
  void restore(const ConsumerPosition& position, const Stream& stream, Instant now, WallTime wall);
  // After read(), if the stream has lost messages since the checkpoint (`rubus repair`).
  void reconcile(const Stream& stream);

  template <class V>
  void visit(V& v) const {
    v("number", number_);
    v("delivered_consumer", delivered_.consumer);
    v("delivered_stream", delivered_.stream);
    v("floor_consumer", ack_floor_.consumer);
    v("floor_stream", ack_floor_.stream);
    v("left", left_);
    v("next", next_);
    pending_.for_each([&v](const PendingMessage& message) {
      v("pending", message.sequence);
      v("deliveries", message.deliveries);
    });
    for (const auto& each : dead_letters_) {
      v("dead_letter", each.first);
    }
    if (!deferred_.empty() || leaving_.was_used()) {
      v("deferred", deferred_.undelivered());
      v("leaving", std::uint64_t{leaving_.all().size()});
      v("moved", leaving_.moved());
      v("lost", leaving_.lost());
    }
  }

 private:
  struct DeadLetter {
    std::uint64_t consumer_sequence = 0;
    std::uint32_t deliveries = 0;
  };

  void begin(const Stream& stream);
  void begin_with_last(const Stream& stream);
  void reset(std::uint64_t sequence);
  void exhaust(const PendingMessage& message);
  void forget_delivered(std::uint64_t repeated_from);
  void advance_past(std::uint64_t sequence);
  void acknowledge_up_to(std::uint64_t sequence, WallTime wall,
                         std::vector<std::uint64_t>& settled);
  void erase_pending(std::uint64_t sequence, LeavingMessages::End how);
  void drop(std::uint64_t sequence, LeavingMessages::End how);
  void set_aside(std::uint64_t sequence, bool is_terminated);
  bool erase_dead_letter(std::uint64_t sequence, LeavingMessages::End how);
  std::uint64_t below_unfinished(std::uint64_t sequence) const;

  const std::uint32_t number_;
  const std::string name_;
  ConsumerConfig config_;
  WallTime created_;
  MessageFilter filter_;

  SequencePair delivered_;
  SequencePair ack_floor_;
  std::uint64_t next_ = 1;  // what is below it was handed out or was not wanted then
  MatchCursor cursor_;      // not replicated
  std::uint64_t left_ = 0;  // without the deferred messages
  MatchCount count_;        // of left_
  bool may_track_unmatched_ = false;
  std::uint64_t gapless_from_ = 1;  // every match from here to next_ was delivered
  InitialSequences first_round_;    // of deliver policy last_per_subject

  PendingMessages pending_{config_};
  // Never delivered again, but not acknowledged: they stay in a work queue or interest stream.
  SortedMap<std::uint64_t, DeadLetter> dead_letters_;
  std::size_t set_aside_ = 0;  // how many of them are leaving
  DeferredMessages deferred_;
  LeavingMessages leaving_;
  KeyOrder* key_order_ = nullptr;
  bool is_looking_ = false;
  std::vector<GivenUp> given_up_;
};

}  // namespace rubus
