// StreamWriter: how the leader changes a stream. It appends an entry to the log and applies it at
// once, before it is committed. Callers validate first: nothing here can be refused.
// While the state waits for its index, callers start nothing new. The further entries of an
// operation that has begun go to the state's backlog.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/context/peer_clocks.h"
#include "engine/jetstream/host/progress_log.h"
#include "engine/jetstream/host/republisher.h"
#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/jetstream/host/stream_scheduler.h"

namespace rubus {

// A lazy entry does not cause a flush; it reaches the disk with the next one.
enum class Urgency : std::uint8_t { urgent, lazy };

class StreamWriter {
 public:
  StreamWriter(JetStreamContext& context, const Account& account, StreamLog& log,
               ReplicaState& state, StreamScheduler& scheduler)
      : context_(context), account_(account), log_(log), state_(state), scheduler_(scheduler) {}

  template <class Entry>
  void submit(const Entry& entry, Urgency urgency = Urgency::urgent) {
    append(entry, urgency);
    if (!state_.is_busy()) [[likely]] {
      apply(entry);
      return;
    }
    std::string bytes(1, static_cast<char>(Entry::kind));
    PackWriter writer(bytes);
    entry.write(writer);
    defer(bytes, 0);
  }
  // For the framing of batches, which is no part of the state.
  template <class Entry>
  void append(const Entry& entry, Urgency urgency = Urgency::urgent) {
    begin_entry();
    log_.append(Entry::kind, urgency == Urgency::urgent,
                [&entry](PackWriter& writer) { entry.write(writer); });
  }

  // The timestamp of a new message, which is later than the last one's. Logs a clock correction
  // first if one is due.
  WallTime stamp() {
    const Stream& stream = state_.stream();
    const WallTime wall = context_.step.wall;
    if (stream.is_ahead_of(wall) || stream.message_ids().has_id_after(wall + clock_step_min))
        [[unlikely]] {
      correct_times();
    }
    return stream.next_time(wall);
  }
  // The wall clock has just jumped forward by `jump`, which has not aged any message id.
  void shift_message_ids(Duration jump);
  // Whether store() would only advance the sequence, because no consumer wants the message.
  bool discards(const MessageView& message, const PublishHeaders& headers) const;
  // Returns the sequence. `source` is the buffer that holds the body, or null to copy it.
  std::uint64_t store(const MessageView& message, const PublishHeaders& headers,
                      const Slice* source);
  // Stores a copy of another stream's message unchanged. Its sequence must be above the last one;
  // its time may be earlier. This and skip_to() need feature level 2.
  void store_at(std::uint64_t sequence, const MessageView& message, const PublishHeaders& headers,
                const Slice* source);
  // Makes `next` the sequence of the next message, unless the stream is there or further already.
  void skip_to(std::uint64_t next);
  // After a crash the log has all of the messages or none. Returns the last sequence.
  std::uint64_t store_batch(const std::deque<BatchMember>& members);
  // After store(): purges what the message's own entry does not, namely the matches of a wildcard
  // subject, or anything at all if the message was skipped.
  void complete_rollup(std::uint64_t sequence, std::string_view subject, std::string_view rollup);
  // Call before a purge, update or rollup that is large, to make it a trim if that is possible.
  void defer_next_removal();
  // Call before the entry after which retention may drop many messages. Returns true if a trim will
  // remove them. A sweep, which ends with this server's leadership, is then unnecessary.
  bool defer_next_sweep();
  // Returns false if the stream has no such message.
  bool remove_message(std::uint64_t sequence, bool is_erased);
  // Applies interest retention to messages that were stored under another policy.
  void remove_unneeded();
  // That, and the deletion of a consumer, can leave a search that needs index pages.
  void continue_sweep();
  void cancel_sweep() { sweep_ = {}; }
  // After store() of a message that advances a schedule, which interest retention cannot skip.
  void remove_if_unneeded(std::uint64_t sequence);
  Republisher& republisher() { return republisher_; }
  const Republisher& republisher() const { return republisher_; }

  void put_consumer(const ConsumerEntry& entry);
  void restore_consumer(const RestoredConsumerEntry& entry);
  void delete_consumer(const Consumer& consumer);
  void record_delivery(Consumer& consumer, const NextMessage& message);
  void record_ack(Consumer& consumer, std::uint64_t sequence);
  // Below feature::consumer_events only the leader applies it, so it may change timers only.
  void record_event(Consumer& consumer, const ConsumerEvent& event);

  bool has_unwritten_progress() const { return !progress_.empty(); }
  // Appends consumer progress lazily. If a crash loses it, the messages are delivered again.
  void write_progress() {
    if (!progress_.empty() && log_.may_append()) {
      progress_.append_to(log_, context_.step.wall, false);
    }
  }
  // Makes consumer progress and all lazy entries part of the next flush.
  void flush() {
    if (needs_flush()) {
      require_disks();
    }
  }
  // The same, with one entry for everything in this round.
  void flush_after_round() {
    if (needs_flush()) {
      flushes_after_round_ = true;
      scheduler_.request_end_round();
    }
  }
  // Nothing so far commits from memory, whatever the stream's durability.
  void require_disks() {
    scheduler_.request_end_round();
    progress_.append_to(log_, context_.step.wall, true);
  }
  void end_round() {
    if (std::exchange(flushes_after_round_, false) && needs_flush() && log_.may_append()) {
      progress_.append_to(log_, context_.step.wall, true);
    }
    write_progress();
  }

 private:
  template <class Entry>
  void apply(const Entry& entry) {
    ensure(state_.apply(entry), "the leader writes only valid entries");
  }
  // Removes the messages in a range that no consumer needs.
  struct Sweep {
    std::uint64_t next = 0;
    std::uint64_t end = 0;
  };

  void defer(std::string_view bytes, std::uint64_t sequence) {
    state_.backlog().push({0, 0, sequence, Slice::copy_of(context_.step.pool, bytes)});
  }
  bool needs_flush() const { return !progress_.empty() || !log_.is_hurried(); }
  void correct_times();
  void begin_sweep();
  [[gnu::always_inline]] void begin_entry() {
    scheduler_.request_end_round();
    write_progress();
  }
  void defer_large_rollup(std::string_view subject, std::string_view rollup);
  std::uint64_t store_one(const MessageView& message, const PublishHeaders& headers,
                          const Slice* source);
  bool store_with_raised_ttl(const MessageView& message, const PublishHeaders& headers);
  void skip_unwanted(WallTime time, std::string_view message_id);
  void defer_message(const MessageView& message, std::uint64_t sequence);
  void append_message(const MessageView& message, const PublishHeaders& headers,
                      const Slice* source);
  void log_removals();
  void log_step(const Consumer& consumer, StepMark mark, std::uint64_t sequence);

  JetStreamContext& context_;
  const Account& account_;
  StreamLog& log_;
  ReplicaState& state_;
  StreamScheduler& scheduler_;
  MessageStartWriter message_starts_;
  ProgressLog progress_;
  Sweep sweep_;
  bool flushes_after_round_ = false;
  Republisher republisher_;
};

}  // namespace rubus
