// Numbers as text agree with the standard library.
#include "engine/base/text_number.h"

#include <gtest/gtest.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

namespace rubus::test {
namespace {

std::optional<std::uint64_t> parse_slowly(const std::string& text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value)
                                                                  : std::nullopt;
}

void expect_round_trip(std::uint64_t value) {
  ASSERT_EQ(number_text(value), std::to_string(value));
  ASSERT_EQ(parse_unsigned(std::to_string(value)), value);
}

TEST(TextNumber, every_group_of_four_digits_makes_the_round_trip_at_every_place) {
  for (std::uint64_t group = 0; group < 10'000; ++group) {
    for (const std::uint64_t factor : {1ULL, 10'001ULL, 100'000'000ULL, 1'000'100'010'001ULL}) {
      expect_round_trip(group * factor);
    }
  }
}

TEST(TextNumber, every_length_makes_the_round_trip) {
  std::uint64_t power = 1;
  for (int digits = 1; digits <= 20; ++digits, power *= 10) {
    expect_round_trip(power - 1);
    expect_round_trip(power);
    expect_round_trip(power + 1);
  }
  expect_round_trip(UINT64_MAX);
}

TEST(TextNumber, a_run_is_written_like_its_numbers_alone) {
  NumberRun run;
  std::uint64_t power = 1;
  for (int digits = 1; digits <= 20; ++digits, power *= 10) {
    for (const std::uint64_t first : {power - 150, power + 150, std::uint64_t{0}}) {
      for (std::uint64_t step = 0; step < 300; ++step) {
        const std::uint64_t value = first < power ? first + step : first - step;  // may wrap
        char text[number_text_size_max];
        ASSERT_EQ(std::string(text, run.write(text, value)), std::to_string(value));
      }
    }
  }
}

TEST(TextNumber, any_byte_at_any_place_is_judged_like_from_chars) {
  const std::string digits = "184467440737095516150";
  EXPECT_EQ(parse_unsigned(""), std::nullopt);
  for (std::size_t size = 1; size <= digits.size(); ++size) {
    for (std::size_t at = 0; at < size; ++at) {
      for (int byte = 0; byte < 256; ++byte) {
        std::string text = digits.substr(0, size);
        text[at] = static_cast<char>(byte);
        ASSERT_EQ(parse_unsigned(text), parse_slowly(text)) << text;
      }
    }
  }
}

}  // namespace
}  // namespace rubus::test
