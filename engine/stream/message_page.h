// MessagePage: what a stream knows of up to 1024 consecutive messages without reading them.
//
// Rows are plain values while the page fills; a full page is packed into three columns, each as
// wide as its values need (a base and 0 to 8 bytes a row), so that ten million messages cost 42 MB
// on one subject and 62 MB on a thousand. Rows are found by position in both forms. A row whose
// message has gone stays, with a mark. Invariant: times never go down from row to row, absent rows
// included.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/time.h"
#include "engine/stream/subject_table.h"

namespace rubus {

struct MessageFacts {
  WallTime time;
  std::uint32_t size = 0;  // as it counts towards the limits of the stream
  SubjectNumber subject = 0;
};

class MessagePage {
 public:
  static constexpr std::uint32_t rows_max = 1024;

  std::uint32_t rows() const { return rows_; }
  std::uint32_t live() const { return live_; }
  std::uint64_t memory_bytes() const {
    return 320 + packed_.size() + open_.size() * 24 + (gaps_ == nullptr ? 0 : sizeof(Gaps));
  }
  bool is_full() const { return rows_ == rows_max; }

  void push(const MessageFacts& facts);
  // A sequence without a message; `time` keeps the order.
  void push_absent(WallTime time);
  MessageFacts at(std::uint32_t row) const;
  WallTime time_at(std::uint32_t row) const;
  bool has(std::uint32_t row) const {
    return gone_ == nullptr || ((*gone_)[row / 64] >> (row % 64) & 1U) == 0;
  }
  void remove(std::uint32_t row);

  // The next row from `row` on whose message is there; rows() if there is none.
  std::uint32_t next_live(std::uint32_t row) const;
  // The same for one subject, and backwards: below `row`, or rows() if there is none.
  std::uint32_t next_of(SubjectNumber subject, std::uint32_t row) const;
  std::uint32_t previous_of(SubjectNumber subject, std::uint32_t row) const;
  // A lower bound on the distance from a row to the next message of its subject. Not stored on
  // disk.
  std::uint64_t gap_after(std::uint32_t row) const;
  void set_gap_after(std::uint32_t row, std::uint64_t gap);
  // Messages of one subject, with none of another between them. A full page of one subject is one,
  // at no cost for each message.
  struct Run {
    SubjectNumber subject = 0;
    std::uint32_t last = 0;  // row
    std::uint32_t messages = 0;
  };
  Run run_from(std::uint32_t row) const;  // the message of this row is there

  // For checkpoints: the rows, with the names of the subjects that they refer to; and the marks.
  void write_rows(PackWriter& writer, const SubjectTable& subjects) const;
  void write_gone(PackWriter& writer) const;
  // False: the bytes are wrong. `names` gets number and name of each subject.
  struct Name {
    SubjectNumber number = 0;
    std::string_view name;
  };
  bool read_rows(PackReader& reader, std::vector<Name>& names);
  bool read_gone(PackReader& reader);

 private:
  struct Column {
    std::uint64_t base = 0;
    std::uint32_t begin = 0;  // in packed_
    std::uint8_t width = 0;   // bytes
  };
  using Gone = std::array<std::uint64_t, rows_max / 64>;
  using Gaps = std::array<std::uint16_t, rows_max>;

  bool is_packed() const { return !packed_.empty(); }
  bool has_one_subject() const;  // false: several, or nobody has looked
  SubjectNumber subject_at(std::uint32_t row) const;
  std::uint64_t value(const Column& column, std::uint32_t row) const;
  template <class Value>
  Column pack(std::string& packed, const Value& value_of) const;
  void pack_all(std::string& packed, std::array<Column, 3>& columns) const;

  std::vector<MessageFacts> open_;  // while it fills
  std::string packed_;              // afterwards: the columns, and room to read whole words
  std::array<Column, 3> columns_;   // times, sizes, subjects
  std::unique_ptr<Gone> gone_;      // a bit for each row without a message; null: none
  std::unique_ptr<Gaps> gaps_;      // null unless a subject has a long gap after one of the rows
  std::uint32_t rows_ = 0;
  std::uint32_t live_ = 0;
};

}  // namespace rubus
