// Stream: messages in order, and the limits that they live within.
//
// judge() says what is to become of a message that somebody wants to store; store() and the others
// carry out what a log says and never refuse, so that every replica and every restart comes to the
// same state. Nothing here knows who asks, or where the bytes are. What leaves the stream is listed
// in removed(), for consumers and for the store; whoever reads the list clears it.
// Removals that need index pages from the disk stay queued (is_removing()) until
// continue_removing() has finished them. Until then only further removals may be ordered.
// Invariants: after each operation the stream is within its limits, unless they were lowered under
// `discard: new` or a trim is unfinished; bytes() is the sum over its messages; timestamps decrease
// only across set_clock_back(). Source: jetstream_api.md sections 3 and 10.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/stream/api_error.h"
#include "engine/stream/batch_member.h"
#include "engine/stream/counters.h"
#include "engine/stream/duplicate_window.h"
#include "engine/stream/index/table_blocks.h"
#include "engine/stream/message_table.h"
#include "engine/stream/message_view.h"
#include "engine/stream/publish_headers.h"
#include "engine/stream/removal_queue.h"
#include "engine/stream/schedules.h"
#include "engine/stream/stream_config.h"
#include "engine/stream/trim/trim_queue.h"

namespace rubus {

struct PublishVerdict {
  enum class Kind : std::uint8_t { store, duplicate, refuse };

  Kind kind = Kind::store;
  std::uint64_t duplicate_of = 0;  // sequence
  ApiError error;
};

// True if these totals are above max_messages or max_bytes.
bool exceeds_totals(const StreamConfig& config, std::uint64_t messages, std::uint64_t bytes);

class Stream {
 public:
  struct Removed {
    std::uint64_t sequence = 0;
    SubjectNumber subject = 0;  // may be free already; not yet that of another
    bool is_purged = false;     // with others at once, so consumers announce nothing
  };

  Stream(StreamConfig config, WallTime created, std::uint64_t table_seed);
  ~Stream() { clear_tables(); }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  // From now on a purge of everything and the destructor leave large tables to `disposal`.
  void set_disposal(Disposal& disposal);
  Disposal* disposal() const { return disposal_; }  // may be null

  const StreamConfig& config() const { return config_; }
  WallTime created() const { return created_; }
  const MessageTable& messages() const { return messages_; }
  std::uint64_t bytes() const { return bytes_; }
  // An estimate, without payloads and message ids. It includes the two copies of a checkpoint.
  std::uint64_t memory_bytes() const {
    return memory_without_pages() + messages_.pages().memory_bytes();
  }
  std::uint64_t memory_without_pages() const {
    return messages_.memory_without_pages() + own_expiries_.size() * 56 + markers_.size() * 16 +
           2 * checkpoint_bytes() + counters_.memory_bytes() + schedules_.memory_bytes() +
           blocks_.memory_bytes();
  }
  // About what the TTLs and markers take in a checkpoint.
  std::uint64_t checkpoint_bytes() const { return own_expiries_.size() * 14 + markers_.size() * 5; }
  std::uint64_t last_sequence() const { return messages_.end() - 1; }
  WallTime last_time() const { return last_time_; }  // 0: nothing was ever stored

  // The time of an entry that is no message.
  WallTime stamp(WallTime wall) const { return wall < last_time_ ? last_time_ : wall; }
  // That of the next message but `skipped`. Each has its own, so that a reader can resume by time.
  WallTime next_time(WallTime wall, std::int64_t skipped = 0) const {
    return is_ahead_of(wall) ? last_time_
                             : std::max(wall, last_time_ + Duration{1}) + Duration{skipped};
  }
  // True if the stream's time is further ahead than ordinary skew between leaders explains.
  bool is_ahead_of(WallTime wall) const { return wall + seconds(1) < last_time_; }
  // No timestamp decreases from this sequence on; 0 if none ever did.
  std::uint64_t last_run_start() const { return runs_.back().start; }
  // Sequence and TTL of the messages in [first, end) that have a finite TTL of their own.
  std::vector<std::pair<std::uint64_t, Duration>> times_to_live(std::uint64_t first,
                                                                std::uint64_t end) const;
  // Also for one that never expires.
  bool has_own_ttl(std::uint64_t sequence) const { return own_expiries_.contains(sequence); }
  const CounterTable& counters() const { return counters_; }
  const ScheduleTable& schedules() const { return schedules_; }
  // For the leader's own corrections, on which no entry depends.
  CounterTable& counters() { return counters_; }
  ScheduleTable& schedules() { return schedules_; }
  DuplicateWindow& message_ids() { return duplicates_; }
  const DuplicateWindow& message_ids() const { return duplicates_; }
  // Returns false after requesting an index page that judge() or store() needs.
  bool load_for(const MessageView& message, const PublishHeaders& headers) const {
    return messages_.pages().is_all_loaded() || load_oldest_of_subjects(message, headers);
  }
  // False if judge() has no reason to refuse: a message without headers sets no condition.
  bool may_refuse(const MessageView& message) const {
    return message.header_size > 0 || config_.is_sealed ||
           config_.discard == Discard::new_messages || is_too_large(message);
  }
  PublishVerdict judge(const MessageView& message, const PublishHeaders& headers) const;
  // Only the limits of `discard: new`.
  std::optional<ApiError> judge_room(const MessageView& message,
                                     const PublishHeaders& headers) const;
  // The first checks of judge(), which also apply to each message of a batch as it arrives.
  std::optional<ApiError> check_seal_and_size(const MessageView& message) const;
  // Of messages that are stored together: what is wrong with one of them.
  std::optional<ApiError> judge_batch(const std::deque<BatchMember>& members) const;
  // Searches in slices for what judge() compares. Returns false if the publish has to wait.
  bool find_last_sequence_on(std::string_view pattern) const;
  // After that search. If the member's condition holds, judge_batch() need not search again.
  bool check_condition(BatchMember& member) const;
  // Extends that result over the messages stored since, up to the first that may change it.
  void renew_condition(BatchMember& member) const;

  // Returns the sequence that the message has now.
  std::uint64_t store(const MessageView& message, const PublishHeaders& headers);
  void skip(WallTime time);
  // Makes `id`, which may be empty, the message id of the last sequence.
  void record_message_id(std::string_view id);
  const std::string& last_message_id() const { return last_message_id_; }
  // Stored messages keep their timestamps; message ids stay known for at most one more window.
  void set_clock_back(WallTime time);
  // With a `time`, a stream that discards new messages keeps what exceeds its new limits.
  void configure(StreamConfig config, std::optional<WallTime> time = std::nullopt);
  // It applies `keep` to each subject of a filter, as stored log entries require.
  void purge(const PurgeCommand& command);
  const TrimQueue& trims() const { return trims_; }
  // For checkpoints and for EntryKind::removal_deferred.
  TrimQueue& trims() { return trims_; }
  // Removes messages for the first trim, and ends it if `is_last`.
  void trim(std::vector<std::uint64_t> sequences, bool is_last);
  // True if configure() with these limits may remove messages of a subject.
  bool lowers_subject_limit(const StreamConfig& config) const;
  // Removes all messages, also those that the table does not have; take_emptied() returns 1.
  void discard_messages() {
    empty_at_once();
    emptied_from_ = 1;
  }
  // Returns false if there is no such message.
  bool remove(std::uint64_t sequence);
  bool is_removing() const { return !removals_.empty(); }
  // True if further removals should wait until removed() has been cleared.
  bool has_removed_enough() const {
    return removed_.size() >= removals_per_slice_min && !messages_.pages().may_work();
  }
  // Removes a bounded number of messages, or all if the index is not paged.
  void continue_removing();
  // Whose time is up: at most `count_max`, oldest first. Messages below `aged_end` have reached
  // max_age whatever their timestamps say. Stops at a page that is not loaded, and requests it.
  std::vector<std::uint64_t> expired(WallTime now, std::size_t count_max,
                                     std::uint64_t aged_end = 0, Duration age_lead = {});
  // When that changes; nothing: never, as things are.
  // In both, the clock for max_age is `age_lead` ahead of that for TTLs.
  std::optional<WallTime> next_expiry(Duration age_lead = {});

  // It tells that earlier messages of its subject are gone (only where markers are written).
  bool is_marker(std::uint64_t sequence) const { return markers_.find(sequence) != markers_.end(); }

  std::vector<Removed>& removed() { return removed_; }
  void clear_removed() {
    constexpr std::size_t kept_capacity_max = 256;
    removed_.clear();
    if (removed_.capacity() > kept_capacity_max) {
      removed_.shrink_to_fit();
    }
  }
  // Everything went at once: the first sequence that did, once; 0: it did not. Such messages are
  // not in removed().
  std::uint64_t take_emptied() { return std::exchange(emptied_from_, 0); }

  // What a message counts towards max_bytes.
  std::uint32_t size_of(const MessageView& message) const {
    const std::size_t content = message.subject.size() + message.body.size() - 2;
    const std::size_t frame = config_.storage == StorageKind::memory ? 16
                              : message.header_size > 0              ? 34
                                                                     : 30;
    return static_cast<std::uint32_t>(content + frame);
  }

  // A message must live at least as long as a delete marker, or a watcher could miss both; with a
  // history of 1 it replaces the marker. Empty if the message keeps its TTL.
  std::string headers_with_raised_ttl(const MessageView& message,
                                      const PublishHeaders& headers) const;
  // size_of() with those headers.
  std::uint64_t size_when_stored(const MessageView& message, const PublishHeaders& headers) const;

  // For checkpoints: everything but the configuration and the table of messages, which saves
  // itself. The tables by sequence are saved in blocks if that is allowed, and else by write().
  struct Block {
    std::uint64_t number = 0;
    std::string bytes;  // empty: its part is deleted
  };
  std::vector<Block> take_changed_blocks(bool allows_blocks);
  bool has_blocks() const { return blocks_.is_used(); }
  void write(PackWriter& writer) const;  // after take_changed_blocks()
  bool read(PackReader& reader);
  // After read(). Returns false if the bytes are malformed.
  bool restore_block(std::uint64_t number, std::string_view bytes);
  // After read(), once the table has all its pages.
  void find_clock_corrections();
  MessageTable& saved_messages() { return messages_; }

  template <class V>
  void visit(V& v) const {
    v("messages", messages_.messages());
    v("first", messages_.first());
    v("end", messages_.end());
    v("bytes", bytes_);
    v("last_time", last_time_);
    v("ids", duplicates_.size());
    v("expiries", expiries_.size());
    if (!trims_.empty()) {
      v("trims", trims_.size());
    }
  }

 private:
  bool is_too_large(const MessageView& message) const {
    return config_.max_message_size >= 0 &&
           std::cmp_greater(message.body.size() - 2, config_.max_message_size);
  }
  std::optional<ApiError> judge_expectations(const MessageView& message,
                                             const PublishHeaders& headers) const;
  std::optional<ApiError> judge_form(const PublishHeaders& headers) const;
  std::uint64_t last_sequence_on(std::string_view pattern) const;
  bool still_holds(const BatchMember::MetCondition& condition) const;
  bool load_oldest_of_subjects(const MessageView& message, const PublishHeaders& headers) const;
  bool take(std::uint64_t sequence);
  void order(RemovalQueue::Job job);
  void keep_subject_limit(const StreamSubject& subject);
  void roll_up(const StreamSubject& subject, std::uint64_t kept, std::string_view value);
  bool exceeds_limits() const;
  void keep_limits();
  void empty_at_once();
  void clear_tables();
  bool stays_for_ever(std::uint64_t sequence) const;
  void advance_runs();
  // Both return the number of TTLs and markers.
  std::uint64_t write_tables(PackWriter& writer, std::uint64_t first, std::uint64_t end) const;
  std::uint64_t read_tables(PackReader& reader, bool is_block);
  void note_time_to_live(std::uint64_t sequence, WallTime time, std::string_view value);

  // Consecutive sequences whose timestamps do not decrease.
  struct Run {
    std::uint64_t start = 0;
    std::uint64_t aging = 0;  // its first message that max_age may take, after advance_runs()
  };
  struct Expiry {
    WallTime at;
    std::uint64_t sequence = 0;
    friend auto operator<=>(const Expiry&, const Expiry&) = default;
  };

  StreamConfig config_;
  WallTime created_;
  MessageTable messages_;
  DuplicateWindow duplicates_;
  std::string last_message_id_;
  SortedSet<Expiry> expiries_;  // of messages with a time to live of their own
  SortedMap<std::uint64_t, WallTime>
      own_expiries_;              // the same by sequence; far(): it never expires
  std::vector<Run> runs_{Run()};  // ascending, never empty
  SortedSet<std::uint64_t> markers_;
  TableBlocks blocks_;
  CounterTable counters_{blocks_};
  ScheduleTable schedules_{blocks_};
  std::uint64_t bytes_ = 0;
  WallTime last_time_;
  RemovalQueue removals_;
  TrimQueue trims_;
  std::vector<Removed> removed_;
  std::uint64_t emptied_from_ = 0;
  Disposal* disposal_ = nullptr;
};

// A Nats-TTL: seconds, or Go's text of a duration of at least one; "never" is the longest there is.
// Nothing: it is neither.
std::optional<Duration> read_time_to_live(std::string_view text);

}  // namespace rubus
