// Superblock: what must be known although nothing of the journal can be read, or nothing proven.
//
// There are two, written in turn. Each says up to which frame everything is durable and which
// segments there must be; so an end that was lost is told from one that was never written. One is
// written a second after the last flush, at a stop, when a segment is full, and before files are
// removed: a segment goes only once neither of the two names it.
//
// An append-only journal unlinks the older file and creates it anew. That is expensive and its
// segments can be tiny, so it writes none for a full segment, and removes small files in batches.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"

namespace rubus {

struct Superblock {
  struct Range {
    std::uint32_t first = 0;
    std::uint32_t last = 0;
    // Hash of the last frame in it; 0: not known. No segment follows that could tell.
    std::uint64_t chain = 0;
  };

  std::uint64_t generation = 0;  // 0: none
  std::uint64_t version = 0;     // of the format
  std::uint64_t identity = 0;
  std::uint64_t number = 0;  // of the newest frame that is durable, with all before it
  std::uint64_t newest_log = 0;
  std::vector<Range> segments;
  // These two are in a second record, which releases up to 0.2.0 neither write nor read.
  std::optional<bool> is_append_only;
  std::uint32_t hole_segment = 0;  // the last in which recovery has accepted a hole

  std::string write() const;
  bool read(std::string_view bytes);
};

class SuperblockPair {
 public:
  explicit SuperblockPair(DiskRequests& disk) : disk_(disk) {}

  // The generation of the newest that was found, and which files there are.
  void open(std::uint64_t generation, bool has_first, bool has_second, std::uint32_t hole_segment);
  bool is_written() const { return generation_ > opened_; }  // since then

  // Makes one attempt to record the journal's last flush.
  void stop() { stop_ = std::max(stop_, Stop::due); }
  bool delays_stop() const {
    return stop_ == Stop::due || (stop_ == Stop::begun && writing_.value != 0);
  }

  void finish_step(Instant now, const Journal& journal, Ledger& ledger, std::uint64_t batch_bytes);
  Instant wake_at() const {
    return writing_.value == 0 ? std::max(due_at_, retry_at_) : Instant::never();
  }
  // Whether it was an answer to this.
  bool on(const DiskDone& done, Journal& journal, Ledger& ledger, std::vector<StoreEvent>& events);

 private:
  enum class Stop : std::uint8_t { none, due, begun };

  void look_at_unused(const Journal& journal, Ledger& ledger);
  void write(const Journal& journal, Ledger& ledger);
  void write_bytes();

  DiskRequests& disk_;
  bool exists_[2] = {false, false};
  std::uint64_t opened_ = 0;
  std::uint64_t generation_ = 0;  // of the newest on the disk
  std::uint64_t number_ = 0;      // that it tells
  std::uint32_t segment_ = 0;     // where that frame is
  std::uint32_t hole_segment_ = 0;
  std::uint64_t seen_number_ = 0;
  Instant due_at_;
  Instant written_at_;
  Instant retry_at_;  // after a want of room
  Instant now_;
  bool has_waiting_ = false;         // unused segments wait for being left out
  std::uint64_t waiting_bytes_ = 0;  // their size
  Stop stop_ = Stop::none;
  bool is_creating_ = false;                          // `writing_` creates the file
  DiskTicket writing_;                                // 0: none
  SortedMap<std::uint64_t, std::uint32_t> removing_;  // segments by ticket
  std::string bytes_;
};

}  // namespace rubus
