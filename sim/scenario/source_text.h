// What both scenario formats share: lines, words with positions, and suggestions for typing errors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rubus::sim {

struct SourceLine {
  std::size_t number = 0;
  std::string_view text;
  std::vector<std::string_view> words;  // parts of `text`; never empty

  // "line 3, column 7: ". A word that is no part of the line gives the first word's column.
  std::string position(std::string_view word) const;
};

// Skips empty lines and comment lines. Accepts a UTF-8 byte order mark, any line ending, and tabs
// or no-break spaces between words.
std::vector<SourceLine> source_lines(std::string_view text);

// `; did you mean "crash"?` for the nearest known word, or nothing if none is near.
std::string suggestion(std::string_view word, std::span<const std::string_view> known);

// "500ms", "1m30s", "-2h", "365d" as microseconds.
std::optional<std::int64_t> parse_duration_us(std::string_view text);

}  // namespace rubus::sim
