// ReplicaState: the state machine of a stream and its consumers.
//
// apply() is the only way in which an entry changes it: on the leader (StreamWriter), on a follower
// and after a restart (LogReplay). It emits nothing: no message, log entry, timer or storage
// request. Payloads that are no longer needed are listed in released() for CommitTracker.
//
// An entry whose removals need index pages from the disk is finished by continue_entry(). Later
// entries wait in the backlog meanwhile, so the state never depends on which pages were in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <type_traits>
#include <vector>

#include "engine/jetstream/host/object_guard.h"
#include "engine/jetstream/host/state/consumer_set.h"
#include "engine/jetstream/host/state/entry_backlog.h"
#include "engine/jetstream/host/state/payload_pin.h"
#include "engine/jetstream/host/state/read_pins.h"
#include "engine/jetstream/host/state/retention_check.h"
#include "engine/jetstream/host/state/source_positions.h"
#include "engine/jetstream/host/state/stream_entries.h"
#include "engine/jetstream/host/state/usage_charge.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/stream/index/index_checkpoint.h"

namespace rubus {

namespace mqtt_state {
class SessionTable;
}

class DisplacedMessages;
struct BatchHandover;

struct ReleasedPayloads {
  struct Range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };
  std::vector<Range> dropped;
  std::vector<std::uint64_t> erased;  // also in `dropped`
};

class ReplicaState {
 public:
  ReplicaState(JetStreamContext& context, AccountStreams& account, StreamConfig config,
               WallTime created, const StreamLog& log);
  ~ReplicaState();

  // Returns false if the entry cannot follow the current state.
  template <class Entry>
  [[nodiscard]] bool apply(const Entry& entry) {
    const bool is_valid = execute(entry);
    constexpr bool only_removes =
        std::is_same_v<Entry, DeliveryStep> || std::is_same_v<Entry, AckStep>;
    if constexpr (std::is_same_v<Entry, MessageEntry>) {
      // A delete marker removes what has expired.
      cause_ = entry.headers.marker_reason.empty() ? ConsumerSet::Removal::displaced
                                                   : ConsumerSet::Removal::other;
    } else if constexpr (!only_removes && !std::is_same_v<Entry, EventStep>) {
      constexpr bool deletes = std::is_same_v<Entry, DeletedEntry> ||
                               std::is_same_v<Entry, PurgedEntry> ||
                               std::is_same_v<Entry, TrimmedEntry>;
      cause_ = deletes ? ConsumerSet::Removal::deleted : ConsumerSet::Removal::other;
    }
    if (!only_removes || !stream_.removed().empty()) {
      // If a crash loses an expiry, the messages expire again.
      propagate_removals(!std::is_same_v<Entry, ExpiredEntry>);
    }
    return is_valid;
  }

  // TableLoader runs first. The index rows that it lacks are then read from the disk.
  bool is_loading() const { return is_loading_tables_ || stream_.messages().is_loading(); }
  void set_loading_tables(bool is_loading) { is_loading_tables_ = is_loading; }
  // True while the state is loading or an entry is unfinished.
  bool is_executing() const { return stream_.is_removing() || !unchecked_.empty() || is_loading(); }
  bool is_busy() const { return is_executing() || !backlog_.empty(); }
  bool wants_index_pages() const {
    return !is_loading_tables_ &&
           (stream_.messages().is_loading() || !stream_.messages().pages().wanted().empty());
  }
  // Frees the index, and returns about how many messages it had. The state is then busy, so that
  // nothing serves or saves it. See ADR 83.
  std::uint64_t discard_index();
  // Ends that. The next change to the messages must be a purge of all of them.
  void expect_purge() { stream_.saved_messages().set_loading(false); }
  // Does a bounded amount of work.
  void continue_entry();
  EntryBacklog& backlog() { return backlog_; }
  const EntryBacklog& backlog() const { return backlog_; }
  IndexCheckpoint& index() { return index_; }
  const IndexCheckpoint& index() const { return index_; }
  // Includes the leader's own entries in the backlog.
  std::uint64_t last_sequence() const {
    return std::max(stream_.last_sequence(), backlog_.last_sequence());
  }

  const Stream& stream() const { return stream_; }
  // For checkpoints and for queries that advance a cache.
  Stream& mutable_stream() { return stream_; }
  const ConsumerSet& consumers() const { return consumers_; }
  ConsumerSet& consumers() { return consumers_; }
  const UsageCharge& usage() const { return usage_; }
  UsageCharge& usage() { return usage_; }
  const SourcePositions& source_positions() const { return source_positions_; }
  SourcePositions& source_positions() { return source_positions_; }
  // Null unless the stream holds the MQTT state of its account.
  const mqtt_state::SessionTable* find_mqtt_sessions() const { return mqtt_sessions_.get(); }
  mqtt_state::SessionTable& mqtt_sessions();
  ReleasedPayloads& released() { return released_; }
  const PayloadPin& pin() const { return pin_; }
  void pin_messages() { pin_.begin(stream_.messages().first(), stream_.messages().end()); }
  void unpin_below(std::uint64_t sequence);
  // Null until the stream's first get request or watcher.
  const std::shared_ptr<ReadPins>& read_pins() const { return read_pins_; }
  const std::shared_ptr<ReadPins>& open_read_pins();
  // Null if there are none.
  const SequenceSet* displaced() const;
  bool has_unlisted_deletions() const;
  void on_commit(std::uint64_t sequence);
  // `notify` is called when the end of a ReadPin has added to released().
  void set_on_unpinned(std::function<void()> notify) { on_unpinned_ = std::move(notify); }
  // Once the log is committed up to these indexes, no crash brings back a removed message, or a
  // removed message that was the last of its subject. They may lie one past the log's end.
  std::uint64_t removal_index() const { return removal_index_; }
  std::uint64_t last_message_removal_index() const { return last_message_removal_index_; }
  // About how many index pages have lost messages to trims and large expiries so far.
  std::uint64_t trimmed_pages() const { return trimmed_pages_; }
  bool is_deleted() const { return is_deleted_; }
  // Null if there is none, or if a leader has used it. No checkpoint has it.
  const BatchHandoverEntry* batch_handover() const;
  const RecentUploads& uploads() const { return uploads_; }
  // The messages that the last DeliveryStep or AckStep finished for its consumer.
  const std::vector<std::uint64_t>& finished() const { return finished_; }

  // Memory consumers are logged only if other replicas or interest retention depend on them.
  bool logs_memory_consumers() const {
    return may_fail_over_ || stream_.config().retention == Retention::interest;
  }
  bool is_logged(const ConsumerConfig& config) const {
    return !config.in_memory || logs_memory_consumers();
  }
  // True if an older release may have written this log without them; see LogReplay.
  bool may_lack_memory_consumers() const { return !may_fail_over_ && logs_memory_consumers(); }
  // True if any consumer needs this stored message, whose page is loaded.
  bool is_needed(std::uint64_t sequence) const {
    return consumers_.needs(stream_.messages(), sequence);
  }
  // True if retention no longer keeps it. A work queue keeps what nobody has acknowledged.
  bool is_unneeded(std::uint64_t sequence) const;
  // True if the consumer may be all that keeps acknowledged messages in a work queue.
  bool holds_acknowledged(const Consumer& consumer) const {
    return consumer.config().feeds_stream() && stream_.config().retention == Retention::workqueue;
  }
  // True if the message exists and the consumer has yet to receive or acknowledge it. With a
  // filter that needs the message's page.
  bool is_outstanding(const Consumer& consumer, std::uint64_t sequence) const;

 private:
  bool execute(const MessageEntry& entry);
  bool execute(const DiscardedMessage& message);
  bool execute(const SkippedEntry& entry);
  bool execute(const SkipToEntry& entry);
  bool execute(const SourcePosition& entry);
  bool execute(const ClockSetBackEntry& entry);
  bool execute(const IdsShiftedEntry& entry);
  bool execute(const BatchHandoverEntry& entry);
  bool execute(const StreamUpdateEntry& entry);
  bool execute(const PurgedEntry& entry);
  bool execute(const RemovalDeferredEntry& entry);
  bool execute(const TrimmedEntry& entry);
  bool execute(const DeletedEntry& entry);
  bool execute(const ExpiredEntry& entry);
  bool execute(const StreamDeletedEntry& entry);
  bool execute(const ConsumerEntry& entry);
  bool execute(const RestoredConsumerEntry& entry);
  bool execute(const ConsumerDeletedEntry& entry);
  bool execute(const MemoryConsumersLostEntry& entry);
  bool execute(const MqttEntry& entry);
  bool execute(const DeliveryStep& step);
  bool execute(const AckStep& step);
  bool execute(const EventStep& step);

  void count_trimmed_pages(const std::vector<std::uint64_t>& sequences);
  void apply_retention(std::uint64_t sequence);
  void remove_without_interest();
  void check_interest();
  void propagate_removals(bool needs_commit = true);
  void report_removals(std::uint64_t first, bool needs_commit);
  void keep_displaced(std::uint64_t sequence);
  void release(std::uint64_t first, std::uint64_t last);
  void drop_unless_read(std::uint64_t first, std::uint64_t last);
  void drop(std::uint64_t first, std::uint64_t last);

  StepContext& step_;
  const StreamLog& log_;
  const bool may_fail_over_;
  bool is_deleted_ = false;
  bool has_unindexed_messages_ = false;
  bool is_loading_tables_ = false;
  ConsumerSet::Removal cause_ = ConsumerSet::Removal::other;  // of the latest entry
  Stream stream_;
  IndexCheckpoint index_{stream_.saved_messages()};
  ConsumerSet consumers_;
  EntryBacklog backlog_;
  // Messages of an interest stream that go if no consumer needs them.
  SlimDeque<RetentionCheck> unchecked_;
  UsageCharge usage_;
  ReleasedPayloads released_;
  SourcePositions source_positions_;
  PayloadPin pin_;
  std::function<void()> on_unpinned_ = [] {};
  std::unique_ptr<DisplacedMessages> displaced_;
  std::shared_ptr<ReadPins> read_pins_;  // destroyed before the pins of the members above
  std::uint64_t trimmed_pages_ = 0;
  std::uint64_t last_trimmed_page_ = 0;
  std::uint64_t removal_index_ = 0;
  std::uint64_t last_message_removal_index_ = 0;
  std::unique_ptr<mqtt_state::SessionTable> mqtt_sessions_;
  std::vector<std::uint64_t> finished_;
  std::unique_ptr<BatchHandover> batch_handover_;
  RecentUploads uploads_{stream_, step_.memory};
};

}  // namespace rubus
