// SpanCounts: how many messages each subject has in each span of sequences, so that a count of a
// filter's matches need not read the span's index pages. See ADR 155.
//
// A span may have missed messages, but no count is ever too high. So its counts are exact if their
// total equals the number of the span's messages.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/seam/store.h"
#include "engine/stream/subject_table.h"

namespace rubus {

class SpanCounts {
 public:
  static constexpr std::uint64_t span_sequences_max = 65'535;  // so that a count fits 16 bits
  static constexpr SubjectNumber subjects_max = 4096;

  struct Span {
    std::uint64_t number = 0;
    std::uint32_t total = 0;
    std::uint16_t length = 0;
    bool is_changed = false;
    std::vector<std::uint16_t> counts;  // by subject number

    std::uint64_t begin() const { return number * length; }
    std::uint64_t end() const { return begin() + length; }
    std::uint32_t memory_bytes() const;
  };

  // Before the first message or restore(). Saved counts are valid only for the same length.
  void set_span_sequences(std::uint64_t length);
  std::uint64_t span_sequences() const { return length_; }

  // A short history is quick to scan, and the counts of many subjects would take too much memory.
  bool is_worthwhile(std::uint64_t messages, SubjectNumber subject_end) const {
    return messages >= length_ && subject_end <= subjects_max;
  }
  // `sequence` is the stream's newest.
  void add(std::uint64_t sequence, SubjectNumber subject);
  void remove(std::uint64_t sequence, SubjectNumber subject);
  void clear();

  bool empty() const { return spans_.empty(); }
  bool was_restored() const { return was_restored_; }
  // Null if the span of `sequence` has no counts.
  const Span* find(std::uint64_t sequence) const;
  // True if every span from that of `first` to that of `last` has counts.
  bool covers(std::uint64_t first, std::uint64_t last) const;
  std::uint64_t memory_bytes() const;

  // Appends the changed parts, whose keys begin at `first_key`.
  void save(std::vector<CheckpointPart>& parts, std::uint64_t first_key);
  // `parts` are sorted. Returns false for malformed bytes.
  bool restore(std::span<const CheckpointPart> parts, std::uint64_t first_key);

 private:
  static constexpr std::uint64_t spans_per_part = 4;

  void erase_if_thin(std::vector<Span>::iterator span);
  bool restore_part(std::uint64_t part, std::string_view bytes);

  std::vector<Span> spans_;  // ascending
  SortedSet<std::uint64_t> changed_parts_;
  std::uint16_t length_ = span_sequences_max;
  bool was_restored_ = false;  // from at least one part
  std::uint32_t span_bytes_ = 0;
};

}  // namespace rubus
