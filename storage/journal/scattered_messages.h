// ScatteredMessages: copies of the small messages that lie between another log's bulk data. Once
// that data is purged, compaction needs only these, and a network volume fetches a whole chunk for
// each. For an append-only journal, whose bytes never change. See ADR 141.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "storage/journal/tape.h"
#include "storage/ledger/contents.h"

namespace rubus {

class ScatteredMessages {
 public:
  // For each durable frame, in order. Above `capacity` bytes it forgets the oldest segments.
  void add_frame(const Tape& tape, Place from, Place end, std::uint64_t capacity);
  void forget(std::uint32_t segment);
  // Empty unless it has all of these bytes of the journal.
  std::string_view find(Place place, std::uint32_t size) const;
  // The messages among the copies of a segment, each as a run of its own.
  std::vector<Contents::Messages> messages_in(std::uint32_t segment, std::uint64_t identity) const;
  std::uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Range {
    std::uint32_t begin = 0;  // in the file
    std::uint32_t end = 0;
    std::uint32_t at = 0;  // in Copies::bytes
  };
  struct Copies {
    std::vector<Range> ranges;  // ascending
    std::string bytes;

    std::uint64_t memory_bytes() const {
      return ranges.empty() ? 0 : 160 + ranges.capacity() * sizeof(Range) + bytes.capacity();
    }
  };

  bool is_scattered(const Record& record);
  void keep(const Tape& tape, Place place, std::uint32_t size);

  SortedMap<std::uint32_t, Copies> segments_;
  std::uint64_t memory_bytes_ = 0;
  std::uint64_t last_log_ = 0;
  std::uint64_t last_log_bytes_ = 0;  // of its consecutive records
  std::uint64_t bulk_log_ = 0;
  std::uint64_t bulk_bytes_ = 0;  // recent ones, against which no message was kept yet
};

}  // namespace rubus
