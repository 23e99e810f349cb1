#include "engine/stream/index/page_rows.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "engine/base/byte_words.h"
#include "engine/base/ensure.h"

namespace rubus {

namespace {

constexpr std::size_t time_column = 0;
constexpr std::size_t size_column = 1;
constexpr std::size_t subject_column = 2;
constexpr std::uint64_t gap_unit = 256;

std::uint8_t width_of(std::uint64_t value) {
  return static_cast<std::uint8_t>((std::bit_width(value) + 7) / 8);
}

}  // namespace

void PageRows::seal() {
  if (!is_packed()) {
    std::string packed;
    pack_all(packed, columns_);
    packed_ = packed;  // a copy has no spare capacity
    std::vector<MessageFacts>().swap(open_);
  }
}

void PageRows::unpack() {
  std::vector<MessageFacts> open;
  open.reserve(count_ + 1);
  for (std::uint32_t row = 0; row < count_; ++row) {
    open.push_back(at(row));
  }
  open_ = std::move(open);
  std::string().swap(packed_);
}

std::uint64_t PageRows::value(const Column& column, std::uint32_t row) const {
  if (column.width == 0) {
    return column.base;
  }
  std::uint64_t bits = 0;
  std::memcpy(&bits, packed_.data() + column.begin + std::size_t{row} * column.width, word_bytes);
  return column.base + (bits & (~std::uint64_t{0} >> (64U - 8U * column.width)));
}

WallTime PageRows::time_at(std::uint32_t row) const {
  return is_packed() ? WallTime{static_cast<std::int64_t>(value(columns_[time_column], row))}
                     : open_[row].time;
}

MessageFacts PageRows::at(std::uint32_t row) const {
  ensure(row < count_, "a row lies in its page");
  if (!is_packed()) {
    return open_[row];
  }
  return {time_at(row), static_cast<std::uint32_t>(value(columns_[size_column], row)),
          subject_at(row)};
}

bool PageRows::has_one_subject() const {
  return is_packed() && columns_[subject_column].width == 0;
}

SubjectNumber PageRows::subject_at(std::uint32_t row) const {
  return is_packed() ? static_cast<SubjectNumber>(value(columns_[subject_column], row))
                     : open_[row].subject;
}

void PageRows::copy_subjects(std::uint32_t first, std::span<SubjectNumber> subjects) const {
  ensure(first + subjects.size() <= count_, "the rows lie in their page");
  const Column column = columns_[subject_column];
  if (!is_packed() || column.width == 0) {
    std::ranges::generate(subjects, [&] { return subject_at(first++); });
    return;
  }
  const std::uint64_t mask = ~std::uint64_t{0} >> (64U - 8U * column.width);
  const char* from = packed_.data() + column.begin + std::size_t{first} * column.width;
  for (SubjectNumber& subject : subjects) {
    std::uint64_t bits = 0;
    std::memcpy(&bits, from, word_bytes);
    subject = static_cast<SubjectNumber>(column.base + (bits & mask));
    from += column.width;
  }
}

template <class Value>
PageRows::Column PageRows::pack(std::string& packed, const Value& value_of) const {
  std::uint64_t lowest = value_of(open_.front());
  std::uint64_t highest = lowest;
  for (const MessageFacts& facts : open_) {
    lowest = std::min(lowest, value_of(facts));
    highest = std::max(highest, value_of(facts));
  }
  const std::size_t begin = packed.size();
  const Column column{lowest, static_cast<std::uint32_t>(begin), width_of(highest - lowest)};
  if (column.width == 0) {
    return column;
  }
  // Whole words, each overwriting the excess of the one before.
  packed.resize(begin + open_.size() * column.width + word_bytes);
  char* to = packed.data() + begin;
  for (const MessageFacts& facts : open_) {
    const std::uint64_t above = value_of(facts) - lowest;
    std::memcpy(to, &above, word_bytes);
    to += column.width;
  }
  packed.resize(packed.size() - word_bytes);
  return column;
}

void PageRows::pack_all(std::string& packed, Columns& columns) const {
  ensure(!open_.empty(), "a page is packed once, and not without rows");
  columns[time_column] = pack(packed, [](const MessageFacts& facts) {
    return static_cast<std::uint64_t>(facts.time.nanoseconds);
  });
  columns[size_column] =
      pack(packed, [](const MessageFacts& facts) { return std::uint64_t{facts.size}; });
  columns[subject_column] =
      pack(packed, [](const MessageFacts& facts) { return std::uint64_t{facts.subject}; });
  packed.append(word_bytes, '\0');
}

std::uint32_t PageRows::find(SubjectNumber subject, std::uint32_t row) const {
  if (has_one_subject()) {
    return columns_[subject_column].base == subject ? std::min(row, count_) : count_;
  }
  if (is_packed()) {  // searching for the low byte is many times faster than decoding each row
    const Column& column = columns_[subject_column];
    const std::size_t width = column.width;
    const std::string_view bytes = std::string_view(packed_).substr(column.begin, count_ * width);
    const char low = static_cast<char>(subject - column.base);
    for (std::size_t at = bytes.find(low, row * width); at != std::string_view::npos;
         at = bytes.find(low, (row + 1) * width)) {
      row = static_cast<std::uint32_t>(at / width);
      if (subject_at(row) == subject) {
        return row;
      }
    }
    return count_;
  }
  while (row < count_ && open_[row].subject != subject) {
    ++row;
  }
  return std::min(row, count_);
}

std::uint64_t PageRows::gap_after(std::uint32_t row) const {
  return gaps_ == nullptr ? 1 : std::max<std::uint64_t>(1, (*gaps_)[row] * gap_unit);
}

bool PageRows::set_gap_after(std::uint32_t row, std::uint64_t gap) {
  const bool is_new = gaps_ == nullptr;
  if (is_new) {
    gaps_ = std::make_unique<Gaps>();
  }
  (*gaps_)[row] = static_cast<std::uint16_t>(std::min<std::uint64_t>(gap / gap_unit, 0xffff));
  return is_new;
}

void PageRows::write(PackWriter& writer) const {
  std::string packed;
  Columns columns = columns_;
  if (!is_packed()) {
    pack_all(packed, columns);
  }
  writer.number(count_);
  for (const Column& column : columns) {
    writer.number(column.base);
    writer.number(column.width);
  }
  writer.text(is_packed() ? packed_ : packed);
}

bool PageRows::read(PackReader& reader) {
  const std::uint64_t count = reader.number();
  std::size_t size = 0;
  for (Column& column : columns_) {
    column.base = reader.number();
    const std::uint64_t width = reader.number();
    if (count == 0 || count > count_max || width > word_bytes) {
      return false;
    }
    column.width = static_cast<std::uint8_t>(width);
    column.begin = static_cast<std::uint32_t>(size);
    size += static_cast<std::size_t>(count * width);
  }
  packed_ = reader.text();
  count_ = static_cast<std::uint32_t>(count);
  return !reader.failed() && packed_.size() == size + word_bytes;
}

}  // namespace rubus
