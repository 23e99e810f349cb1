// SegmentTable: how much of each segment is still wanted.
//
// A use is anything for whose sake the file must stay: a message, a part or the commit of a
// checkpoint, entries behind one, a word that older segments would contradict. A segment without a
// use is removed, one with few is cleaned.
#pragma once

#include <cstdint>

#include "engine/base/sorted.h"
#include "storage/ledger/record.h"

namespace rubus {

struct SegmentUse {
  std::uint64_t uses = 0;
  std::uint64_t live_bytes = 0;   // about, of the records in use
  std::uint64_t loose_bytes = 0;  // of them, of messages that are to be compressed
  std::uint64_t file_bytes = 0;
  std::uint64_t chain = 0;        // hash of its last frame; 0: not full, or nobody knows
  std::uint32_t held = 0;         // of the uses: logs with entries here that no checkpoint covers
  std::uint32_t erasures = 0;     // that wait for its messages
  bool is_stuck = false;          // something in it cannot be read, so it cannot be cleaned
  Place unused_since;             // the journal's end then; segment 0: not looked at yet
  bool is_leaving = false;        // it is being removed
  std::uint64_t unlisted_in = 0;  // the first superblock that leaves it out; 0: none
  // It holds an erased message or a flipped bit that an append-only journal cannot overwrite.
  bool must_compact = false;
  std::uint64_t unpacked_messages = 0;  // live ones that a pack would store without their header
  std::uint64_t unpacked_runs = 0;      // that it ever had, other than the output of compaction
  std::uint64_t estimated_bytes = 0;  // about: live bytes in runs that lost some of their messages
};

class SegmentTable {
 public:
  using Segments = SortedMap<std::uint32_t, SegmentUse>;

  void use(std::uint32_t segment, std::uint64_t count, std::uint64_t bytes);
  void release(std::uint32_t segment, std::uint64_t count, std::uint64_t bytes);
  void hold(std::uint32_t segment);
  void let_go(std::uint32_t segment);

  void add_file(std::uint32_t segment, std::uint64_t bytes) {
    SegmentUse& use = at(segment);
    file_bytes_ += bytes - use.file_bytes;
    use.file_bytes = bytes;
  }
  void remove(std::uint32_t segment);

  SegmentUse& at(std::uint32_t segment);
  Segments& all() { return segments_; }
  const Segments& all() const { return segments_; }
  const SortedSet<std::uint32_t>& unused() const { return unused_; }
  std::uint64_t file_bytes() const { return file_bytes_; }
  std::uint64_t live_bytes() const { return live_bytes_; }

 private:
  Segments segments_;
  SortedSet<std::uint32_t> unused_;
  std::uint64_t file_bytes_ = 0;
  std::uint64_t live_bytes_ = 0;
  std::uint32_t recent_ = 0;  // most questions are about one segment
  SegmentUse* recent_use_ = nullptr;
};

}  // namespace rubus
