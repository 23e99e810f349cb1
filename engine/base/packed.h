// Packed bytes: numbers of variable length (LEB128) and texts one behind the other, as log entries,
// checkpoints and what the store writes about itself are made of.
//
// The reader trusts nothing: it never reads past the end, and after the first fault every further
// value is zero or empty and failed() stays true. A number takes a byte per seven bits.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace rubus {

static_assert(std::endian::native == std::endian::little, "eight digits are handled as one word");
inline constexpr std::uint64_t continuation_bits = 0x8080'8080'8080'8080;

inline constexpr std::size_t packed_number_size_max = 10;

// Returns the end. It may overwrite packed_number_size_max bytes.
inline char* put_packed_number(char* place, std::uint64_t value) {
  if (value < 0x80) {
    *place = static_cast<char>(value);
    return place + 1;
  }
  if (value < 0x4000) {
    place[0] = static_cast<char>(value | 0x80U);
    place[1] = static_cast<char>(value >> 7U);
    return place + 2;
  }
  std::uint64_t low = (value & 0x0FFF'FFFFU) | (value & 0x00FF'FFFF'F000'0000U) << 4U;
  low = (low & 0x0000'3FFF'0000'3FFFU) | (low & 0x0FFF'C000'0FFF'C000U) << 2U;
  low = (low & 0x007F'007F'007F'007FU) | (low & 0x3F80'3F80'3F80'3F80U) << 1U;
  low |= continuation_bits;
  std::memcpy(place, &low, sizeof low);
  place[8] = static_cast<char>(value >> 56U);
  place[9] = 1;
  char* const last = place + static_cast<std::size_t>(63 - std::countl_zero(value)) / 7;
  *last = static_cast<char>(*last & 0x7F);
  return last + 1;
}

// With the sign in the lowest bit, so that small negative numbers are short too.
constexpr std::uint64_t zigzag(std::int64_t value) {
  const auto bits = static_cast<std::uint64_t>(value);
  return value < 0 ? ~(bits << 1U) : bits << 1U;
}

class PackWriter {
 public:
  explicit PackWriter(std::string& bytes) : bytes_(bytes) {}

  void byte(std::uint8_t value) { bytes_.push_back(static_cast<char>(value)); }
  void truth(bool value) { byte(value ? 1 : 0); }
  void number(std::uint64_t value) {
    if (value < 0x80) {
      byte(static_cast<std::uint8_t>(value));
      return;
    }
    char digits[packed_number_size_max];
    bytes_.append(digits, static_cast<std::size_t>(put_packed_number(digits, value) - digits));
  }
  void signed_number(std::int64_t value) { number(zigzag(value)); }
  void raw(std::string_view bytes) { bytes_.append(bytes); }
  void text(std::string_view value) {
    number(value.size());
    bytes_.append(value);
  }

 private:
  std::string& bytes_;
};

class PackReader {
 public:
  explicit PackReader(std::string_view bytes) : rest_(bytes) {}

  std::uint8_t byte() {
    if (rest_.empty()) {
      has_failed_ = true;
      return 0;
    }
    const std::uint8_t value = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return value;
  }
  bool truth() { return byte() != 0; }
  std::uint64_t number() {
    std::uint64_t word = 0;
    if (rest_.size() < sizeof word) {
      return number_from(0, 0);
    }
    std::memcpy(&word, rest_.data(), sizeof word);
    if ((word & 0x80U) == 0) {
      rest_ = {rest_.data() + 1, rest_.size() - 1};
      return word & 0x7FU;
    }
    const std::uint64_t ends = ~word & continuation_bits;
    word &= ends ^ (ends - 1);  // up to the first end, if there is one
    word = (word & 0x007F'007F'007F'007FU) | (word & 0x7F00'7F00'7F00'7F00U) >> 1U;
    word = (word & 0x0000'3FFF'0000'3FFFU) | (word & 0x3FFF'0000'3FFF'0000U) >> 2U;
    word = (word & 0x0FFF'FFFFU) | (word & 0x0FFF'FFFF'0000'0000U) >> 4U;
    if (ends == 0) {
      return number_from(sizeof word, word);
    }
    const auto size = static_cast<std::size_t>(std::countr_zero(ends)) / 8 + 1;
    rest_ = {rest_.data() + size, rest_.size() - size};
    return word;
  }
  std::int64_t signed_number() {
    const std::uint64_t bits = number();
    return static_cast<std::int64_t>((bits & 1U) != 0 ? ~(bits >> 1U) : bits >> 1U);
  }
  std::string_view text() { return take(number()); }
  std::string_view take(std::uint64_t size) {
    if (size > rest_.size()) {
      fail();
      return {};
    }
    const std::string_view taken = rest_.substr(0, static_cast<std::size_t>(size));
    rest_.remove_prefix(static_cast<std::size_t>(size));
    return taken;
  }
  // How many of something follow, each of at least one byte: bounds loops and allocations.
  std::uint64_t count() {
    const std::uint64_t value = number();
    if (value > rest_.size()) {
      fail();
      return 0;
    }
    return value;
  }

  void fail() {
    has_failed_ = true;
    rest_ = {};
  }
  bool failed() const { return has_failed_; }
  std::string_view rest() const { return rest_; }
  // Everything was read, and all of it was right.
  bool is_done() const { return !has_failed_ && rest_.empty(); }

 private:
  // `value` holds the digits before `at`.
  std::uint64_t number_from(std::size_t at, std::uint64_t value) {
    constexpr std::size_t digits_max = 10;
    const std::string_view bytes = rest_;  // a copy stays in registers
    const std::size_t end = bytes.size() < digits_max ? bytes.size() : digits_max;
    for (; at < end; ++at) {
      const auto next = static_cast<std::uint8_t>(bytes[at]);
      value |= static_cast<std::uint64_t>(next & 0x7FU) << (7 * at);
      if (next < 0x80) {
        rest_ = {bytes.data() + at + 1, bytes.size() - at - 1};
        return at == digits_max - 1 && next > 1 ? too_large() : value;
      }
    }
    return too_large();
  }
  std::uint64_t too_large() {
    fail();
    return 0;
  }

  std::string_view rest_;
  bool has_failed_ = false;
};

}  // namespace rubus
