// Integers to text and back, without locale, allocation or exceptions.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace rubus {

constexpr std::size_t number_text_size_max = 20;  // 2^64 - 1, and -2^63
constexpr std::size_t size_digits_max = 9;

// For write_number(), and values above zero.
char* write_long_number(char* place, std::uint64_t value);

// Writes `value` at `place` and returns the end. It may overwrite number_text_size_max bytes.
inline char* write_number(char* place, std::uint64_t value) {
  if (value >= 100) {
    return write_long_number(place, value);
  }
  if (value >= 10) {
    *place++ = static_cast<char>('0' + value / 10);
    value %= 10;
  }
  *place = static_cast<char>('0' + value);
  return place + 1;
}

// Writes a run of numbers that lie close together, such as sequences. They share all but their last
// two digits.
class NumberRun {
 public:
  // Like write_number().
  [[gnu::always_inline]] char* write(char* place, std::uint64_t value) {
    if (value - base_ >= 100 || value < base_) {
      if (value < 100) {
        return write_number(place, value);
      }
      move_to(value);
    }
    const auto rest = static_cast<unsigned>(value - base_);
    const unsigned tens = rest * 103 >> 10U;
    std::memcpy(place, digits_, sizeof digits_);
    place += size_;
    place[0] = static_cast<char>('0' + tens);
    place[1] = static_cast<char>('0' + rest - tens * 10);
    return place + 2;
  }

 private:
  void move_to(std::uint64_t value);

  std::uint64_t base_ = 100;  // a multiple of 100, and never 0
  char digits_[number_text_size_max] = {'1'};
  std::uint8_t size_ = 1;  // of the digits of base_ / 100
};

inline void append_number(std::string& text, std::uint64_t value) {
  char digits[number_text_size_max];
  text.append(digits, static_cast<std::size_t>(write_number(digits, value) - digits));
}

inline void append_number(std::string& text, std::int64_t value) {
  char digits[number_text_size_max];
  const char* const end = std::to_chars(digits, digits + sizeof digits, value).ptr;
  text.append(digits, static_cast<std::size_t>(end - digits));
}

inline std::string number_text(std::uint64_t value) {
  std::string text;
  append_number(text, value);
  return text;
}

// The protocol's size argument: 1 to 9 decimal digits and nothing else (client_protocol.md §1).
inline std::optional<std::uint32_t> parse_size(std::string_view digits) {
  if (digits.empty() || digits.size() > size_digits_max) {
    return std::nullopt;
  }
  std::uint32_t value = 0;
  for (const char digit : digits) {
    if (digit < '0' || digit > '9') {
      return std::nullopt;
    }
    value = value * 10 + static_cast<std::uint32_t>(digit - '0');
  }
  return value;
}

// A whole signed or unsigned decimal number; anything else is nullopt.
std::optional<std::int64_t> parse_signed(std::string_view digits);
std::optional<std::uint64_t> parse_unsigned(std::string_view digits);

}  // namespace rubus
