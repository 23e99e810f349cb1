// Packer: takes what is still wanted of an old segment along, many messages in one record.
//
//   add() ─► close() makes packs ─► compressed on the disk's thread ─► on() appends the records
//
// Meanwhile messages may be given up, and their numbers be in use again: whether a pack is still
// right is asked when it is appended. Where it is not, or gets no smaller, each message is moved by
// itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/sorted.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/journal.h"
#include "storage/journal/message_pack.h"
#include "storage/ledger/ledger.h"
#include "storage/scribe.h"

namespace rubus {

class Packer {
 public:
  Packer(const Journal& journal, Ledger& ledger, Scribe& scribe, DiskRequests& disk)
      : journal_(journal), ledger_(ledger), scribe_(scribe), disk_(disk) {}

  // The message is wanted, and lies in the segment that is being cleaned.
  void add(std::uint64_t log, std::uint64_t sequence, std::string_view body);
  // Small packs hold large messages: what was gathered has to leave before there is more.
  bool is_full() const { return gathered_bytes_ >= gathered_bytes_max; }
  // What was gathered from this segment leaves. Of each run all that comes before is in it, or left
  // earlier.
  void close(std::uint32_t segment);
  bool is_busy() const { return draft_.has_value() || is_skipping_; }
  // It has met many dropped messages, and go_on() is due in the next step.
  bool is_skipping() const { return is_skipping_; }
  void go_on() { draft_next(); }
  // Whether it was an answer to the packer.
  bool on(const DiskDone& done);

 private:
  static constexpr std::size_t gathered_bytes_max = std::size_t{4} << 20U;

  struct Draft {
    std::uint64_t log;
    PackDraft pack;
    std::size_t messages = 0;
  };

  void draft_next();
  void write(const Draft& draft, std::string_view compressed);
  void move_each(const Draft& draft);

  const Journal& journal_;
  Ledger& ledger_;
  Scribe& scribe_;
  DiskRequests& disk_;
  SortedMap<std::pair<std::uint64_t, std::uint64_t>, std::string> gathered_;  // by log, sequence
  std::size_t gathered_bytes_ = 0;
  std::uint32_t segment_ = 0;   // from which the drafts come
  std::optional<Draft> draft_;  // is being compressed
  DiskTicket ticket_;
  bool is_skipping_ = false;
  // The last message that was drafted since close().
  std::uint64_t previous_log_ = 0;
  std::uint64_t previous_sequence_ = 0;
};

}  // namespace rubus
