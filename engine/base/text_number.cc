#include "engine/base/text_number.h"

#include <cstring>

#include "engine/base/byte_words.h"

namespace rubus {

namespace {

constexpr std::uint64_t word_limit = 100'000'000;  // a word holds eight digits

// One digit per byte, with leading zeros. Each round halves all groups of digits at once.
std::uint64_t spread_digits(std::uint64_t value) {
  const std::uint64_t fours = value / 10'000 | value % 10'000 << 32U;
  const std::uint64_t hundreds = (fours * 10'486 >> 20U) & 0x7F'0000'007FU;
  const std::uint64_t twos = hundreds | (fours - hundreds * 100) << 16U;
  const std::uint64_t tens = (twos * 103 >> 10U) & 0x000F'000F'000F'000FU;
  return tens | (twos - tens * 10) << 8U;
}

char* write_digits(char* place, std::uint64_t digits, std::size_t skipped) {
  const std::uint64_t text = (digits | repeated_byte('0')) >> 8 * skipped;
  std::memcpy(place, &text, sizeof text);
  return place + word_bytes - skipped;
}

template <class Number>
std::optional<Number> parse_whole(std::string_view digits) {
  Number value = 0;
  const char* end = digits.data() + digits.size();
  const std::from_chars_result result = std::from_chars(digits.data(), end, value);
  if (digits.empty() || result.ec != std::errc() || result.ptr != end) {
    return std::nullopt;
  }
  return value;
}

}  // namespace

char* write_long_number(char* place, std::uint64_t value) {
  if (value >= 100 && value < 1000) {  // the size of most messages
    const auto small = static_cast<unsigned>(value);
    place[0] = static_cast<char>('0' + small / 100);
    place[1] = static_cast<char>('0' + small / 10 % 10);
    place[2] = static_cast<char>('0' + small % 10);
    return place + 3;
  }
  if (value >= word_limit) {
    place = write_number(place, value / word_limit);
    return write_digits(place, spread_digits(value % word_limit), 0);
  }
  const std::uint64_t digits = spread_digits(value);
  return write_digits(place, digits, first_in_mask(digits));
}

void NumberRun::move_to(std::uint64_t value) {
  base_ = value / 100 * 100;
  size_ = static_cast<std::uint8_t>(write_number(digits_, value / 100) - digits_);
}

std::optional<std::int64_t> parse_signed(std::string_view digits) {
  return parse_whole<std::int64_t>(digits);
}

std::optional<std::uint64_t> parse_unsigned(std::string_view digits) {
  if (digits.empty() || digits.size() >= number_text_size_max) {
    return parse_whole<std::uint64_t>(digits);  // it may overflow
  }
  std::uint64_t value = 0;
  for (; digits.size() >= word_bytes; digits.remove_prefix(word_bytes)) {
    const std::uint64_t word = load_word(digits.data()) ^ repeated_byte('0');
    if (!has_only_digits(word)) {
      return std::nullopt;
    }
    value = value * word_limit + gather_digits(word);
  }
  for (const char digit : digits) {
    if (digit < '0' || digit > '9') {
      return std::nullopt;
    }
    value = value * 10 + static_cast<std::uint64_t>(digit - '0');
  }
  return value;
}

}  // namespace rubus
