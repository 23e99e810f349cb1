// Packed bytes: numbers of variable length (LEB128) and texts one behind the other, as log entries,
// checkpoints and what the store writes about itself are made of.
//
// The reader trusts nothing: it never reads past the end, and after the first fault every further
// value is zero or empty and failed() stays true. A number takes a byte per seven bits.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rubus {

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
    char digits[10];
    std::size_t size = 0;
    for (; value >= 0x80; value >>= 7U) {
      digits[size++] = static_cast<char>(value | 0x80U);
    }
    digits[size++] = static_cast<char>(value);
    bytes_.append(digits, size);
  }
  void signed_number(std::int64_t value) {
    const std::uint64_t bits = static_cast<std::uint64_t>(value);
    number(value < 0 ? ~(bits << 1U) : bits << 1U);
  }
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
    constexpr std::size_t digits_max = 10;
    const std::string_view bytes = rest_;  // a copy stays in registers
    const std::size_t end = bytes.size() < digits_max ? bytes.size() : digits_max;
    std::uint64_t value = 0;
    for (std::size_t at = 0; at < end; ++at) {
      const auto next = static_cast<std::uint8_t>(bytes[at]);
      value |= static_cast<std::uint64_t>(next & 0x7FU) << (7 * at);
      if (next < 0x80) {
        rest_ = {bytes.data() + at + 1, bytes.size() - at - 1};
        return at == digits_max - 1 && next > 1 ? too_large() : value;
      }
    }
    return too_large();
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
  std::uint64_t too_large() {
    fail();
    return 0;
  }

  std::string_view rest_;
  bool has_failed_ = false;
};

}  // namespace rubus
