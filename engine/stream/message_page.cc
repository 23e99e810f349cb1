#include "engine/stream/message_page.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

constexpr std::size_t word = sizeof(std::uint64_t);
constexpr std::size_t times = 0;
constexpr std::size_t sizes = 1;
constexpr std::size_t subjects = 2;
constexpr std::uint64_t gap_unit = 256;

std::uint8_t width_of(std::uint64_t value) {
  return static_cast<std::uint8_t>((std::bit_width(value) + 7) / 8);
}

}  // namespace

void MessagePage::push(const MessageFacts& facts) {
  ensure(!is_full(), "a page has room for the row");
  open_.push_back(facts);
  ++rows_;
  ++live_;
  if (is_full()) {
    std::string packed;
    pack_all(packed, columns_);
    packed_ = packed;  // a copy has no room to spare
    std::vector<MessageFacts>().swap(open_);
  }
}

void MessagePage::push_absent(WallTime time) {
  const std::uint32_t row = rows_;
  push({time, 0, open_.empty() ? 0 : open_.back().subject});
  remove(row);
}

void MessagePage::remove(std::uint32_t row) {
  ensure(row < rows_ && has(row), "a message goes once");
  if (gone_ == nullptr) {
    gone_ = std::make_unique<Gone>();
  }
  (*gone_)[row / 64] |= std::uint64_t{1} << (row % 64);
  --live_;
}

std::uint64_t MessagePage::value(const Column& column, std::uint32_t row) const {
  if (column.width == 0) {
    return column.base;
  }
  std::uint64_t bits = 0;
  std::memcpy(&bits, packed_.data() + column.begin + std::size_t{row} * column.width, word);
  return column.base + (bits & (~std::uint64_t{0} >> (64U - 8U * column.width)));
}

WallTime MessagePage::time_at(std::uint32_t row) const {
  return is_packed() ? WallTime{static_cast<std::int64_t>(value(columns_[times], row))}
                     : open_[row].time;
}

MessageFacts MessagePage::at(std::uint32_t row) const {
  ensure(row < rows_, "a row lies in its page");
  if (!is_packed()) {
    return open_[row];
  }
  return {time_at(row), static_cast<std::uint32_t>(value(columns_[sizes], row)), subject_at(row)};
}

bool MessagePage::has_one_subject() const { return is_packed() && columns_[subjects].width == 0; }

SubjectNumber MessagePage::subject_at(std::uint32_t row) const {
  return is_packed() ? static_cast<SubjectNumber>(value(columns_[subjects], row))
                     : open_[row].subject;
}

template <class Value>
MessagePage::Column MessagePage::pack(std::string& packed, const Value& value_of) const {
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
  // Whole words, each over what the one before had too much.
  packed.resize(begin + open_.size() * column.width + word);
  char* to = packed.data() + begin;
  for (const MessageFacts& facts : open_) {
    const std::uint64_t above = value_of(facts) - lowest;
    std::memcpy(to, &above, word);
    to += column.width;
  }
  packed.resize(packed.size() - word);
  return column;
}

void MessagePage::pack_all(std::string& packed, std::array<Column, 3>& columns) const {
  ensure(!open_.empty(), "a page is packed once, and not without rows");
  columns[times] = pack(packed, [](const MessageFacts& facts) {
    return static_cast<std::uint64_t>(facts.time.nanoseconds);
  });
  columns[sizes] =
      pack(packed, [](const MessageFacts& facts) { return std::uint64_t{facts.size}; });
  columns[subjects] =
      pack(packed, [](const MessageFacts& facts) { return std::uint64_t{facts.subject}; });
  packed.append(word, '\0');
}

std::uint32_t MessagePage::next_live(std::uint32_t row) const {
  if (gone_ == nullptr) {
    return std::min(row, rows_);
  }
  while (row < rows_) {
    const std::uint64_t there = ~(*gone_)[row / 64] >> (row % 64);
    if (there != 0) {
      return std::min(rows_, row + static_cast<std::uint32_t>(std::countr_zero(there)));
    }
    row = (row / 64 + 1) * 64;
  }
  return rows_;
}

std::uint32_t MessagePage::next_of(SubjectNumber subject, std::uint32_t row) const {
  if (has_one_subject()) {
    return columns_[subjects].base == subject ? next_live(row) : rows_;
  }
  if (is_packed()) {  // searching for the low byte is many times faster than decoding each row
    const Column& column = columns_[subjects];
    const std::size_t width = column.width;
    const std::string_view bytes = std::string_view(packed_).substr(column.begin, rows_ * width);
    const char low = static_cast<char>(subject - column.base);
    for (std::size_t at = bytes.find(low, row * width); at != std::string_view::npos;
         at = bytes.find(low, (row + 1) * width)) {
      row = static_cast<std::uint32_t>(at / width);
      if (subject_at(row) == subject && has(row)) {
        return row;
      }
    }
    return rows_;
  }
  for (row = next_live(row); row < rows_; row = next_live(row + 1)) {
    if (subject_at(row) == subject) {
      return row;
    }
  }
  return rows_;
}

std::uint32_t MessagePage::previous_of(SubjectNumber subject, std::uint32_t row) const {
  while (row > 0) {
    --row;
    if (has(row) && subject_at(row) == subject) {
      return row;
    }
  }
  return rows_;
}

std::uint64_t MessagePage::gap_after(std::uint32_t row) const {
  return gaps_ == nullptr ? 1 : std::max<std::uint64_t>(1, (*gaps_)[row] * gap_unit);
}

void MessagePage::set_gap_after(std::uint32_t row, std::uint64_t gap) {
  if (gaps_ == nullptr) {
    gaps_ = std::make_unique<Gaps>();
  }
  (*gaps_)[row] = static_cast<std::uint16_t>(std::min<std::uint64_t>(gap / gap_unit, 0xffff));
}

MessagePage::Run MessagePage::run_from(std::uint32_t row) const {
  ensure(row < rows_ && has(row), "a run begins with a message");
  Run run{subject_at(row), row, 1};
  if (has_one_subject() && row == next_live(0)) {
    run.last = previous_of(run.subject, rows_);
    run.messages = live_;
    return run;
  }
  for (row = next_live(row + 1); row < rows_ && subject_at(row) == run.subject;
       row = next_live(row + 1)) {
    run.last = row;
    ++run.messages;
  }
  return run;
}

void MessagePage::write_rows(PackWriter& writer, const SubjectTable& table) const {
  std::string packed = packed_;
  std::array<Column, 3> columns = columns_;
  if (!is_packed()) {
    pack_all(packed, columns);
  }
  writer.number(rows_);
  for (const Column& column : columns) {
    writer.number(column.base);
    writer.number(column.width);
  }
  writer.text(packed);
  std::vector<SubjectNumber> named;
  for (std::uint32_t row = next_live(0); row < rows_; row = next_live(row + 1)) {
    named.push_back(subject_at(row));
  }
  std::sort(named.begin(), named.end());
  named.erase(std::unique(named.begin(), named.end()), named.end());
  writer.number(named.size());
  for (const SubjectNumber number : named) {
    writer.number(number);
    writer.text(table.at(number).name());
  }
}

bool MessagePage::read_rows(PackReader& reader, std::vector<Name>& names) {
  const std::uint64_t rows = reader.number();
  std::size_t size = 0;
  for (Column& column : columns_) {
    column.base = reader.number();
    const std::uint64_t width = reader.number();
    if (rows == 0 || rows > rows_max || width > word) {
      return false;
    }
    column.width = static_cast<std::uint8_t>(width);
    column.begin = static_cast<std::uint32_t>(size);
    size += static_cast<std::size_t>(rows * width);
  }
  packed_ = reader.text();
  if (reader.failed() || packed_.size() != size + word) {
    return false;
  }
  rows_ = live_ = static_cast<std::uint32_t>(rows);
  const std::uint64_t count = reader.count();
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t number = reader.number();
    names.push_back({static_cast<SubjectNumber>(number), reader.text()});
  }
  if (!is_full()) {
    std::vector<MessageFacts> open;
    for (std::uint32_t row = 0; row < rows_; ++row) {
      open.push_back(at(row));
    }
    open_ = std::move(open);
    packed_.clear();
  }
  return !reader.failed();
}

void MessagePage::write_gone(PackWriter& writer) const {
  for (std::uint32_t row = 0; row < rows_; row += 64) {
    writer.number(gone_ == nullptr ? 0 : (*gone_)[row / 64]);
  }
}

bool MessagePage::read_gone(PackReader& reader) {
  Gone gone{};
  std::uint32_t count = 0;
  for (std::uint32_t row = 0; row < rows_; row += 64) {
    std::uint64_t bits = reader.number();
    if (rows_ - row < 64) {
      bits &= (std::uint64_t{1} << (rows_ - row)) - 1;
    }
    gone[row / 64] = bits;
    count += static_cast<std::uint32_t>(std::popcount(bits));
  }
  if (count > 0) {
    gone_ = std::make_unique<Gone>(gone);
    live_ = rows_ - count;
  }
  return !reader.failed();
}

}  // namespace rubus
