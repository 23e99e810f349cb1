// Scans text eight bytes at a time, with arithmetic that every processor has. A word holds its
// first byte lowest. A mask has the top bit of each selected byte set.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace rubus {

static_assert(std::endian::native == std::endian::little);

inline constexpr std::size_t word_bytes = 8;

constexpr std::uint64_t repeated_byte(std::uint8_t byte) { return 0x0101'0101'0101'0101U * byte; }

inline std::uint64_t load_word(const char* at) {
  std::uint64_t word = 0;
  std::memcpy(&word, at, sizeof word);
  return word;
}

// The word at `at`, which is below text.size(). Bytes past the end of the text are zero.
inline std::uint64_t load_word(std::string_view text, std::size_t at) {
  if (at + word_bytes <= text.size()) [[likely]] {
    return load_word(text.data() + at);
  }
  if (text.size() >= word_bytes) {
    return load_word(text.data() + text.size() - word_bytes) >> 8 * (at + word_bytes - text.size());
  }
  std::uint64_t word = 0;
  for (std::size_t end = text.size(); end > at; --end) {
    word = word << 8U | static_cast<std::uint8_t>(text[end - 1]);
  }
  return word;
}

// The same as ==, for names. It starts at the end, where similar names mostly differ.
inline bool is_same_name(std::string_view one, std::string_view other) {
  const std::size_t size = one.size();
  if (size != other.size()) {
    return false;
  }
  const char* const a = one.data();
  const char* const b = other.data();
  if (size >= word_bytes) {
    return load_word(a + size - word_bytes) == load_word(b + size - word_bytes) &&
           load_word(a) == load_word(b) && (size <= 2 * word_bytes || std::memcmp(a, b, size) == 0);
  }
  if (size >= 4) {
    return std::memcmp(a, b, 4) == 0 && std::memcmp(a + size - 4, b + size - 4, 4) == 0;
  }
  return size == 0 || (a[0] == b[0] && a[size / 2] == b[size / 2] && a[size - 1] == b[size - 1]);
}

inline bool has_name_prefix(std::string_view name, std::string_view prefix) {
  return name.size() >= prefix.size() && is_same_name(name.substr(0, prefix.size()), prefix);
}

constexpr std::uint64_t mask_of_byte(std::uint64_t word, std::uint8_t byte) {
  constexpr std::uint64_t low_bits = repeated_byte(0x7F);
  const std::uint64_t difference = word ^ repeated_byte(byte);
  return ~(((difference & low_bits) + low_bits) | difference | low_bits);
}

constexpr std::size_t count_in_mask(std::uint64_t mask) {
  return (mask >> 7U) * repeated_byte(1) >> 56U;
}

// `mask` is not zero.
constexpr std::size_t first_in_mask(std::uint64_t mask) {
  return static_cast<std::size_t>(std::countr_zero(mask)) / 8;
}

// The number of eight digits, each in one byte as a value from 0 to 9.
constexpr std::uint64_t gather_digits(std::uint64_t digits) {
  const std::uint64_t twos = (digits * 10 + (digits >> 8U)) & 0x00FF'00FF'00FF'00FFU;
  const std::uint64_t fours = (twos * 100 + (twos >> 16U)) & 0xFFFF'0000'FFFFU;
  return (fours * 10'000 + (fours >> 32U)) & 0xFFFF'FFFFU;
}

constexpr bool has_only_digits(std::uint64_t digits) {
  return ((digits | (digits + repeated_byte(0x80 - 10))) & repeated_byte(0x80)) == 0;
}

// The first space or control character from `at` on, or `end`.
inline const char* find_space_or_control(const char* at, const char* end) {
  for (; end - at >= std::ptrdiff_t{word_bytes}; at += word_bytes) {
    // A borrow can select further bytes, but only after a correct one.
    const std::uint64_t word = load_word(at);
    const std::uint64_t mask = (word - repeated_byte(' ' + 1)) & ~word & repeated_byte(0x80);
    if (mask != 0) {
      return at + first_in_mask(mask);
    }
  }
  while (at<end&& static_cast<std::uint8_t>(*at)> ' ') {
    ++at;
  }
  return at;
}

}  // namespace rubus
