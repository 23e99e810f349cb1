// SubjectGaps: the longest stretches of a stream that have no message of a subject, so that a
// search for a rare subject reads no index page in between.
//
// A recorded gap stays true: sequences are not reused. The table is bounded; when it is full it
// keeps the longer gaps.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/sorted.h"
#include "engine/stream/subject_table.h"

namespace rubus {

class SubjectGaps {
 public:
  // Shorter gaps are scanned in about a microsecond.
  static constexpr std::uint64_t length_min = 8192;

  // The subject has no message between `before` and `after`.
  void record(const SubjectTable& subjects, SubjectNumber subject, std::uint64_t before,
              std::uint64_t after);
  // The sequences on either side of the gap that `sequence` lies in; else `sequence` twice.
  std::pair<std::uint64_t, std::uint64_t> around(SubjectNumber subject,
                                                 std::uint64_t sequence) const;
  void clear();
  std::uint64_t memory_bytes() const { return gaps_.size() * 40; }

  // Returns true once after each change.
  bool take_change() { return std::exchange(has_changed_, false); }
  std::string encode() const;
  bool decode(std::string_view bytes);

 private:
  static constexpr std::size_t count_max = 4096;

  // By subject and the sequence after the gap; the sequence before it.
  SortedMap<std::pair<SubjectNumber, std::uint64_t>, std::uint64_t> gaps_;
  std::uint64_t threshold_ = length_min;
  bool has_changed_ = false;
};

}  // namespace rubus
