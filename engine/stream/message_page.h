// MessagePage: the index of up to 1024 messages of a stream.
//
// Its summary is always in memory: which sequences have a message, the first and last time, and the
// largest size. Its rows may be on disk only. Row N holds the sequence at offset N from the page's
// first; a merged page lists the offset of each row instead. The row of a removed message stays,
// with a mark.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/base/time.h"
#include "engine/stream/index/page_rows.h"

namespace rubus {

class MessagePage {
 public:
  static constexpr std::uint32_t rows_max = PageRows::count_max;

  // What PageSet tracks for checkpoints.
  struct Flags {
    bool has_new_rows : 1 = false;
    bool has_new_summary : 1 = false;
    bool is_saved : 1 = false;
    bool has_saved_offsets : 1 = false;
    bool is_in_block : 1 = false;  // its saved summary is in a summary block, not a part of its own
    // Some of its subjects are not listed in the checkpoint, so a start has to read its rows.
    bool names_subjects : 1 = false;
  };

  // ---- summary ----------------------------------------------------------------------------------
  std::uint32_t row_count() const { return row_count_; }
  std::uint32_t live() const { return live_; }
  bool is_merged() const { return marks_ != nullptr && !marks_->offsets.empty(); }
  // True if it has a message for each of its consecutive sequences.
  bool is_dense() const { return marks_ == nullptr; }
  std::uint64_t offset_of(std::uint32_t row) const {
    return is_merged() ? marks_->offsets[row] : row;
  }
  // The first row at `offset` or after it; row_count() if there is none.
  std::uint32_t row_from(std::uint64_t offset) const;
  bool has(std::uint32_t row) const {
    return marks_ == nullptr || (marks_->gone[row / 64] >> (row % 64) & 1U) == 0;
  }
  // A bit for each of the 64 rows from `row` on, which is a multiple of 64: set if it has a
  // message.
  std::uint64_t live_bits(std::uint32_t row) const {
    const std::uint32_t rows = row_count_ - row;
    return (rows < 64 ? (std::uint64_t{1} << rows) - 1 : ~std::uint64_t{0}) &
           ~(marks_ == nullptr ? 0 : marks_->gone[row / 64]);
  }
  // The first row with a message from `row` on, and the last one below it; row_count() if none.
  std::uint32_t next_live(std::uint32_t row) const;
  std::uint32_t previous_live(std::uint32_t row) const;
  std::uint32_t live_from(std::uint32_t row) const;
  // Of the first and the last message.
  WallTime first_time() const;
  WallTime last_time() const;
  // No message of the page is larger.
  std::uint32_t size_bound() const {
    return size_code_ < size_unit ? size_code_ : (size_code_ - size_unit + 1U) * size_unit;
  }
  static constexpr std::uint64_t dense_summary_bytes = 72;  // with its share of a PageSet's tree
  std::uint64_t summary_bytes() const;
  Flags& flags() { return flags_; }
  const Flags& flags() const { return flags_; }

  // ---- rows -------------------------------------------------------------------------------------
  bool is_loaded() const { return rows_ != nullptr; }
  PageRows& rows() const {
    ensure(is_loaded(), "an index page is loaded before its rows are used");
    rows_->cache_entry().touch();
    return *rows_;
  }
  [[gnu::always_inline]] void push(const MessageFacts& facts) {
    if (row_count_ == 0) [[unlikely]] {
      begin_rows();
    }
    rows_->push(facts);
    if (facts.size > size_code_) {  // a code is never above the bound that it stands for
      raise_size_bound(facts.size);
    }
    ++row_count_;
    ++live_;
  }
  // A sequence without a message; `time` keeps the order.
  void push_absent(WallTime time);
  void remove(std::uint32_t row);
  // The next row from `row` on with a message of the subject, and the last one below it.
  std::uint32_t next_of(SubjectNumber subject, std::uint32_t row) const;
  std::uint32_t previous_of(SubjectNumber subject, std::uint32_t row) const;
  // Appends the messages of `later`, which begins `distance` sequences after this page, and drops
  // the rows of removed ones.
  void merge(const MessagePage& later, std::uint64_t distance);
  void unload();

  // ---- checkpoints ------------------------------------------------------------------------------
  // The marks of removed messages, then the rest of the summary, which older releases ignore.
  std::string encode_summary() const;
  std::string encode_offsets() const;
  // The rest of a summary that an older release wrote follows from the page's rows.
  static bool is_complete_summary(std::string_view summary);
  // Completes it without times and sizes, which a start then takes from the rows.
  static void complete_summary(std::string& summary, std::uint32_t row_count);
  // Each returns false if the bytes are malformed. decode_old_summary() needs the rows.
  bool decode_summary(std::string_view summary);
  bool decode_old_summary(std::string_view summary);
  bool decode_offsets(std::string_view offsets);
  bool load(PackReader& reader);
  // For a summary block. Times are stored as their distance from `before`.
  void write_dense_summary(PackWriter& writer, WallTime before) const;
  bool read_dense_summary(PackReader& reader, WallTime before);
  // At most how many messages a page with this summary of an older release has.
  static std::uint64_t live_bound(std::string_view old_summary, std::uint64_t row_count);

 private:
  struct Marks {
    std::array<std::uint64_t, rows_max / 64> gone{};  // a bit for each row without a message
    std::vector<std::uint32_t> offsets;               // of a merged page; ascending
  };

  static constexpr std::uint32_t size_unit = 1U << 15U;

  Marks& marks();
  void begin_rows();
  void raise_size_bound(std::uint64_t size);
  bool read_marks(PackReader& reader);
  void append_summary_end(std::string& bytes) const;

  std::unique_ptr<Marks> marks_;    // null: consecutive sequences, none removed
  std::unique_ptr<PageRows> rows_;  // null: on disk only
  WallTime first_time_;             // both valid while rows_ is null
  WallTime last_time_;
  std::uint16_t size_code_ = 0;  // exact below size_unit; from there on it counts such units
  std::uint16_t row_count_ = 0;
  std::uint16_t live_ = 0;
  Flags flags_;
};

}  // namespace rubus
