// PageRows: the time, size and subject of each message of an index page.
//
// Rows are plain values while the page fills. A sealed page is packed into three columns, each as
// wide as its values need (a base and 0 to 8 bytes a row). Times never decrease from row to row.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/base/time.h"
#include "engine/stream/index/index_cache.h"
#include "engine/stream/subject_table.h"

namespace rubus {

struct MessageFacts {
  WallTime time;
  std::uint32_t size = 0;  // as it counts towards the limits of the stream
  SubjectNumber subject = 0;
};

class PageRows {
 public:
  static constexpr std::uint32_t count_max = 1024;

  std::uint32_t count() const { return count_; }
  std::uint64_t memory_bytes() const {
    return 224 + packed_.size() + open_.size() * 24 + (gaps_ == nullptr ? 0 : sizeof(Gaps));
  }
  IndexCache::Entry& cache_entry() { return cache_entry_; }

  [[gnu::always_inline]] void push(const MessageFacts& facts) {
    ensure(count_ < count_max, "a page has capacity for the row");
    if (is_packed()) [[unlikely]] {
      unpack();
    }
    open_.push_back(facts);
    if (++count_ == count_max) [[unlikely]] {
      seal();
    }
  }
  void seal();

  MessageFacts at(std::uint32_t row) const;
  WallTime time_at(std::uint32_t row) const;
  WallTime last_time() const { return is_packed() ? time_at(count_ - 1) : open_.back().time; }
  SubjectNumber subject_at(std::uint32_t row) const;
  // Those of consecutive rows, faster than one by one.
  void copy_subjects(std::uint32_t first, std::span<SubjectNumber> subjects) const;
  // False if there are several, or if the page is not sealed.
  bool has_one_subject() const;
  // The next row of the subject from `row` on, removed or not; count() if there is none.
  std::uint32_t find(SubjectNumber subject, std::uint32_t row) const;

  // A lower bound on the distance from a row to the next message of its subject. Not stored on
  // disk.
  std::uint64_t gap_after(std::uint32_t row) const;
  // Returns true if that made the rows larger.
  bool set_gap_after(std::uint32_t row, std::uint64_t gap);

  void write(PackWriter& writer) const;
  // Returns false if the bytes are malformed.
  bool read(PackReader& reader);

 private:
  struct Column {
    std::uint64_t base = 0;
    std::uint32_t begin = 0;  // in packed_
    std::uint8_t width = 0;   // bytes
  };
  using Columns = std::array<Column, 3>;  // times, sizes, subjects
  using Gaps = std::array<std::uint16_t, count_max>;

  bool is_packed() const { return !packed_.empty(); }
  std::uint64_t value(const Column& column, std::uint32_t row) const;
  template <class Value>
  Column pack(std::string& packed, const Value& value_of) const;
  void pack_all(std::string& packed, Columns& columns) const;
  void unpack();

  std::vector<MessageFacts> open_;
  std::string packed_;  // the columns, and padding so that whole words can be read
  Columns columns_;
  std::unique_ptr<Gaps> gaps_;  // null unless a subject has a long gap after one of the rows
  std::uint32_t count_ = 0;
  IndexCache::Entry cache_entry_;
};

}  // namespace rubus
