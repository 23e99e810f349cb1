// Journal: writes records, many with one flush.
//
// A flush writes one frame and syncs it. At most one is under way; what comes meanwhile waits and
// leaves together with the next. So a frame is written only when all before it are durable, and a
// crash can tear none but the last. The place of a record is known when it is appended. Segments
// are created one ahead, so that no flush waits for one.
//
// In-place mode writes into preallocated segments and can pad each flush to a page boundary.
// Append-only mode creates segments empty and rolls after a number of flushes and at every start.
//
// A sync that failed is final. A write that found no room is repeated, with the same bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/scattered_messages.h"
#include "storage/journal/store_settings.h"
#include "storage/journal/tape.h"
#include "storage/ledger/entry_stretch.h"

namespace rubus {

// Where the next frame goes, and what it follows.
struct JournalEnd {
  Place place;
  std::uint64_t number = 0;    // of the frame before
  std::uint64_t chain = 0;     // its hash
  std::uint32_t segments = 0;  // the last that exists
};

inline Record record_of(const AppendEntry& entry) {
  return {
      .term = entry.term, .log = entry.log.value, .index = entry.index, .sequence = entry.sequence};
}

class Journal {
 public:
  static constexpr std::uint32_t body_bytes_max = std::uint32_t{1} << 30U;

  Journal(BlockPool& pool, const StoreSettings& settings, DiskRequests& disk)
      : settings_(settings), disk_(disk), tape_(pool) {}

  void open(const JournalEnd& end, std::uint64_t identity);
  void note_name(LogId log) { newest_log_ = std::max(newest_log_, log.value); }

  // Fills in size, checks and hash of the record. An urgent one leaves with the next flush.
  Place append(Record& record, std::string_view text, std::string_view body, bool is_urgent);
  // After append() of the stretch's first entry: appends those of `requests` that continue it, as
  // far as they fit its frame and its piece of the tape. Their texts are in `texts`.
  void extend(EntryStretch& stretch, std::span<const StoreWish> requests, std::string_view texts);
  // The next records, of `bytes` with their heads, will be in one frame: all of them or none.
  void keep_together(std::uint32_t bytes);
  // While it is held, the open frame grows beyond the usual sizes.
  void hold_frame(bool is_held) { is_frame_held_ = is_held; }
  // The log reaches so far with what was appended last. `frame` and `mark` belong to the log.
  void note_index(const EntriesDurable& reached, std::uint64_t& frame, std::size_t& mark);
  // What was appended last is this vote.
  void note_vote(const VoteDurable& vote) { open_.votes.push_back(vote); }
  // Somebody waits for what was appended last.
  void hurry() { open_.is_urgent = true; }
  // Somebody waits for what is in the open frame, if there is one.
  void hurry_if_open() { open_.is_urgent = open_.is_urgent || has_open_; }
  // The next record starts a new segment. Not between records that are kept together.
  void roll();
  // Space was freed: what failed for lack of it is repeated without the usual delay.
  void retry_now() { flush_retry_at_ = create_retry_at_ = Instant::never(); }

  // Whether it was an answer to the journal.
  bool on(const DiskDone& done, std::vector<StoreEvent>& events);
  void finish_step(Instant now);
  Instant wake_at() const;

  const Tape& tape() const { return tape_; }
  const ScatteredMessages& scattered() const { return scattered_; }
  void on_removed(std::uint32_t segment) { scattered_.forget(segment); }
  Place window() const { return tape_.last_piece(); }  // see MessageIndex
  const JournalEnd& end() const { return end_; }
  // As end() was when the last segment was full.
  const JournalEnd& turn() const { return turn_; }
  // Everything before is on the disk; the last frame of it has this number.
  Place durable_end() const { return durable_end_; }
  std::uint64_t durable_number() const { return durable_; }
  const StoreSettings& settings() const { return settings_; }
  // The size with which a segment is created.
  std::uint32_t new_segment_bytes() const {
    return settings_.append_only ? 0 : settings_.segment_bytes;
  }
  // The last flush or the last creation of a segment failed for lack of space.
  bool is_full() const { return flush_lacks_space_ || create_lacks_space_; }
  // The next frame cannot be written for lack of space.
  bool is_blocked() const {
    return flush_lacks_space_ ||
           (create_lacks_space_ && !sealed_.empty() && sealed_.front().end.segment > end_.segments);
  }
  bool has_failed() const { return has_failed_; }
  // Something waits that the disk would take.
  bool has_unwritten() const {
    return (has_open_ || !sealed_.empty()) && !is_full() && !has_failed_;
  }
  std::uint64_t unwritten_bytes() const {
    std::uint64_t bytes = has_open_ ? end_.place.offset - open_.from.offset : 0;
    for (const Frame& frame : sealed_) {
      bytes += frame.end.offset - frame.from.offset;
    }
    return bytes;
  }
  bool is_busy() const { return !sealed_.empty(); }  // a flush is under way, or waits for room
  // For all writes of the store: the first that fails is the last.
  void fail(DiskFile file, const char* what, const DiskDone& done, std::vector<StoreEvent>& events);
  std::uint64_t identity() const { return identity_; }

 private:
  struct Frame {
    Place from;  // with the head of the segment, if it is the first there
    Place head;
    Place end;
    char* head_bytes = nullptr;
    std::uint64_t folded = 0;
    bool is_urgent = false;
    Instant leaves_at = Instant::never();
    std::vector<EntriesDurable> newest;
    std::vector<VoteDurable> votes;
  };

  void write_record(char* to, Record& record, std::string_view text, std::string_view body,
                    bool is_urgent);
  std::uint32_t adjacent_space() const;
  void make_room(std::uint32_t bytes);
  bool needs_new_segment(std::uint32_t bytes) const;
  void open_frame(std::uint32_t bytes);
  void begin_segment();
  void pad_frame();
  void seal_frame();
  void flush();

  const StoreSettings& settings_;
  DiskRequests& disk_;
  Tape tape_;
  ScatteredMessages scattered_;
  std::uint64_t identity_ = 0;
  std::uint64_t newest_log_ = 0;  // the highest name
  JournalEnd end_;
  Frame open_;
  bool has_open_ = false;
  bool is_frame_held_ = false;
  std::uint32_t kept_until_ = 0;  // offset: what lies before it belongs to the open frame
  std::deque<Frame> sealed_;      // the first may be under way
  DiskTicket flushing_;           // 0: none
  DiskTicket creating_;           // 0: none
  std::uint64_t durable_ = 0;     // number of the last durable frame
  Place durable_end_;
  JournalEnd turn_;
  std::uint32_t segment_frames_ = 0;  // opened in the current segment by this process
  bool must_roll_ = false;
  bool has_large_flushes_ = false;  // on average, in the previous segment
  bool flush_lacks_space_ = false;
  bool create_lacks_space_ = false;
  bool has_failed_ = false;
  Instant now_;
  Instant flushed_at_;                         // the last time
  Instant flush_retry_at_ = Instant::never();  // after a lack of space
  Instant create_retry_at_ = Instant::never();
};

}  // namespace rubus
