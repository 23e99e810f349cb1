#include "engine/stream/message_page.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// A summary ends with the size of what follows its marks, and with this byte. A number cannot end
// with it, so no summary of an older release does.
constexpr std::uint8_t summary_end = 0x80;

std::int64_t wrapping_distance(WallTime from, WallTime to) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(to.nanoseconds) -
                                   static_cast<std::uint64_t>(from.nanoseconds));
}

WallTime wrapping_sum(WallTime from, std::int64_t distance) {
  return {static_cast<std::int64_t>(static_cast<std::uint64_t>(from.nanoseconds) +
                                    static_cast<std::uint64_t>(distance))};
}

}  // namespace

// ---- summary ------------------------------------------------------------------------------------

std::uint32_t MessagePage::row_from(std::uint64_t offset) const {
  if (!is_merged()) {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(offset, row_count_));
  }
  const std::vector<std::uint32_t>& offsets = marks_->offsets;
  return static_cast<std::uint32_t>(std::lower_bound(offsets.begin(), offsets.end(), offset) -
                                    offsets.begin());
}

std::uint32_t MessagePage::next_live(std::uint32_t row) const {
  if (marks_ == nullptr) {
    return std::min(row, row_count());
  }
  while (row < row_count_) {
    const std::uint64_t there = ~marks_->gone[row / 64] >> (row % 64);
    if (there != 0) {
      return std::min(row_count(), row + static_cast<std::uint32_t>(std::countr_zero(there)));
    }
    row = (row / 64 + 1) * 64;
  }
  return row_count_;
}

std::uint32_t MessagePage::previous_live(std::uint32_t row) const {
  while (row > 0) {
    if (has(--row)) {
      return row;
    }
  }
  return row_count_;
}

std::uint32_t MessagePage::live_from(std::uint32_t row) const {
  std::uint32_t count = 0;
  for (row = next_live(row); row < row_count_; row = next_live(row + 1)) {
    ++count;
  }
  return count;
}

WallTime MessagePage::first_time() const {
  return is_loaded() ? rows_->time_at(next_live(0)) : first_time_;
}

WallTime MessagePage::last_time() const {
  return is_loaded() ? rows_->time_at(previous_live(row_count_)) : last_time_;
}

std::uint64_t MessagePage::summary_bytes() const {
  return dense_summary_bytes +
         (marks_ == nullptr ? 0 : 160 + marks_->offsets.size() * sizeof(std::uint32_t));
}

// The highest code stands for 1 GiB, which no message exceeds.
void MessagePage::raise_size_bound(std::uint64_t size) {
  const std::uint64_t code = size < size_unit ? size : size_unit + (size - 1) / size_unit;
  size_code_ =
      std::max(size_code_, static_cast<std::uint16_t>(std::min<std::uint64_t>(code, UINT16_MAX)));
}

MessagePage::Marks& MessagePage::marks() {
  if (marks_ == nullptr) {
    marks_ = std::make_unique<Marks>();
  }
  return *marks_;
}

// ---- rows ---------------------------------------------------------------------------------------

[[gnu::noinline]] void MessagePage::begin_rows() { rows_ = std::make_unique<PageRows>(); }

void MessagePage::push_absent(WallTime time) {
  const std::uint32_t row = row_count_;
  push({time, 0, rows().subject_at(row - 1)});
  remove(row);
}

void MessagePage::remove(std::uint32_t row) {
  ensure(row < row_count_ && has(row), "a message goes once");
  marks().gone[row / 64] |= std::uint64_t{1} << (row % 64);
  --live_;
}

std::uint32_t MessagePage::next_of(SubjectNumber subject, std::uint32_t row) const {
  const PageRows& all = rows();
  for (row = all.find(subject, next_live(row)); row < row_count_ && !has(row);) {
    row = all.find(subject, next_live(row));
  }
  return row;
}

std::uint32_t MessagePage::previous_of(SubjectNumber subject, std::uint32_t row) const {
  const PageRows& all = rows();
  while (row > 0) {
    --row;
    if (has(row) && all.subject_at(row) == subject) {
      return row;
    }
  }
  return row_count_;
}

void MessagePage::merge(const MessagePage& later, std::uint64_t distance) {
  MessagePage merged;
  std::vector<std::uint32_t> offsets;
  offsets.reserve(std::size_t{live_} + later.live_);
  const auto append = [&](const MessagePage& page, std::uint64_t base) {
    for (std::uint32_t row = page.next_live(0); row < page.row_count_;
         row = page.next_live(row + 1)) {
      merged.push(page.rows().at(row));
      offsets.push_back(static_cast<std::uint32_t>(base + page.offset_of(row)));
      if (const std::uint64_t gap = page.rows().gap_after(row); gap > 1) {
        merged.rows().set_gap_after(merged.row_count() - 1, gap);
      }
    }
  };
  append(*this, 0);
  append(later, distance);
  merged.rows().seal();
  merged.marks().offsets = std::move(offsets);
  merged.flags_ = flags_;
  *this = std::move(merged);
}

void MessagePage::unload() {
  first_time_ = first_time();
  last_time_ = last_time();
  rows_.reset();
}

// ---- checkpoints --------------------------------------------------------------------------------

std::string MessagePage::encode_summary() const {
  std::string bytes;
  PackWriter writer(bytes);
  for (std::uint32_t row = 0; row < row_count_; row += 64) {
    writer.number(marks_ == nullptr ? 0 : marks_->gone[row / 64]);
  }
  append_summary_end(bytes);
  return bytes;
}

void MessagePage::complete_summary(std::string& summary, std::uint32_t row_count) {
  if (summary.empty()) {
    summary.assign((row_count + 63) / 64, '\0');  // no marks
  }
  MessagePage page;
  page.row_count_ = static_cast<std::uint16_t>(row_count);
  page.flags_.names_subjects = true;
  page.append_summary_end(summary);
}

void MessagePage::append_summary_end(std::string& bytes) const {
  const std::size_t marks_size = bytes.size();
  PackWriter writer(bytes);
  writer.number(row_count_);
  writer.signed_number(first_time().nanoseconds);
  writer.signed_number(last_time().nanoseconds);
  writer.number(size_bound());
  writer.truth(flags_.names_subjects);
  writer.byte(static_cast<std::uint8_t>(bytes.size() - marks_size));
  writer.byte(summary_end);
}

bool MessagePage::is_complete_summary(std::string_view summary) {
  return summary.size() > 2 && static_cast<std::uint8_t>(summary.back()) == summary_end;
}

bool MessagePage::read_marks(PackReader& reader) {
  live_ = row_count_;
  for (std::uint32_t row = 0; row < row_count_; row += 64) {
    std::uint64_t bits = reader.number();
    if (row_count() - row < 64) {
      bits &= (std::uint64_t{1} << (row_count() - row)) - 1;
    }
    if (bits != 0) {
      marks().gone[row / 64] = bits;
      live_ = static_cast<std::uint16_t>(live_ - std::popcount(bits));
    }
  }
  return !reader.failed() && live_ > 0;
}

bool MessagePage::decode_summary(std::string_view summary) {
  ensure(is_complete_summary(summary), "the caller has told the two formats apart");
  const std::size_t size = static_cast<std::uint8_t>(summary[summary.size() - 2]);
  if (size + 2 > summary.size()) {
    return false;
  }
  PackReader rest(summary.substr(summary.size() - 2 - size, size));
  const std::uint64_t count = rest.number();
  first_time_ = {rest.signed_number()};
  last_time_ = {rest.signed_number()};
  raise_size_bound(rest.number());
  flags_.names_subjects = rest.truth();
  row_count_ = static_cast<std::uint16_t>(count);
  PackReader reader(summary);
  return !rest.failed() && count <= rows_max && read_marks(reader);
}

bool MessagePage::decode_old_summary(std::string_view summary) {
  row_count_ = live_ = static_cast<std::uint16_t>(rows().count());
  flags_.names_subjects = true;
  PackReader reader(summary);
  return summary.empty() || read_marks(reader);
}

std::uint64_t MessagePage::live_bound(std::string_view old_summary, std::uint64_t row_count) {
  std::uint64_t gone = 0;
  for (PackReader reader(old_summary); !reader.rest().empty();) {
    gone += static_cast<std::uint64_t>(std::popcount(reader.number()));
  }
  return row_count - std::min(gone, row_count);
}

void MessagePage::write_dense_summary(PackWriter& writer, WallTime before) const {
  ensure(is_dense(), "a summary block has no marks");
  writer.number(rows_max - row_count_);
  writer.signed_number(wrapping_distance(before, first_time()));
  writer.signed_number(wrapping_distance(first_time(), last_time()));
  writer.number(std::uint64_t{size_bound()} << 1U | (flags_.names_subjects ? 1U : 0U));
}

bool MessagePage::read_dense_summary(PackReader& reader, WallTime before) {
  const std::uint64_t missing = reader.number();
  row_count_ = live_ = static_cast<std::uint16_t>(rows_max - missing);
  first_time_ = wrapping_sum(before, reader.signed_number());
  last_time_ = wrapping_sum(first_time_, reader.signed_number());
  const std::uint64_t size_and_flag = reader.number();
  raise_size_bound(size_and_flag >> 1U);
  flags_.names_subjects = (size_and_flag & 1U) != 0;
  return !reader.failed() && missing < rows_max;
}

std::string MessagePage::encode_offsets() const {
  std::string bytes;
  PackWriter writer(bytes);
  std::uint64_t next = 0;
  for (const std::uint32_t offset : marks_->offsets) {
    writer.number(offset - next);
    next = std::uint64_t{offset} + 1;
  }
  return bytes;
}

bool MessagePage::decode_offsets(std::string_view offsets) {
  constexpr std::uint64_t offset_max = std::numeric_limits<std::uint32_t>::max();
  std::vector<std::uint32_t>& all = marks().offsets;
  all.reserve(row_count_);
  PackReader reader(offsets);
  for (std::uint64_t next = 0; all.size() < row_count_; ++next) {
    next += std::min(reader.number(), offset_max + 1);
    if (next > offset_max) {
      return false;
    }
    all.push_back(static_cast<std::uint32_t>(next));
  }
  flags_.has_saved_offsets = true;
  return reader.is_done();
}

bool MessagePage::load(PackReader& reader) {
  auto rows = std::make_unique<PageRows>();
  if (!rows->read(reader) || (row_count_ != 0 && rows->count() != row_count_)) {
    return false;
  }
  rows_ = std::move(rows);
  if (size_code_ == 0) {
    for (std::uint32_t row = 0; row < rows_->count(); ++row) {
      raise_size_bound(rows_->at(row).size);
    }
  }
  return true;
}

}  // namespace rubus
