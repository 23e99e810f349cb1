#include "sim/scenario/source_text.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <numeric>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"

namespace rubus::sim {

namespace {

std::size_t separator_size(std::string_view text) {
  return text.starts_with(' ') || text.starts_with('\t') ? 1 : text.starts_with("\xC2\xA0") ? 2 : 0;
}

std::vector<std::string_view> split_into_words(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    std::size_t size = 0;
    while (size < text.size() && separator_size(text.substr(size)) == 0) {
      ++size;
    }
    if (size > 0) {
      words.push_back(text.substr(0, size));
    }
    text.remove_prefix(size + separator_size(text.substr(size)));
  }
  return words;
}

// Levenshtein distance, ignoring case.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  const auto lower = [](char letter) { return std::tolower(static_cast<unsigned char>(letter)); };
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (const char letter : a) {
    std::size_t diagonal = row[0]++;
    for (std::size_t at = 1; at <= b.size(); ++at) {
      const std::size_t replaced = diagonal + (lower(letter) == lower(b[at - 1]) ? 0U : 1U);
      diagonal = std::exchange(row[at], std::min({replaced, row[at] + 1, row[at - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

std::string SourceLine::position(std::string_view word) const {
  const std::less_equal<> in_order;
  const bool is_inside =
      in_order(text.data(), word.data()) && in_order(word.data(), text.data() + text.size());
  const auto starts_character = [](char byte) {
    return (static_cast<unsigned char>(byte) & 0xC0U) != 0x80U;
  };
  const auto offset = (is_inside ? word : words[0]).data() - text.data();
  const auto before = std::count_if(text.begin(), text.begin() + offset, starts_character);
  return "line " + std::to_string(number) + ", column " + std::to_string(before + 1) + ": ";
}

std::vector<SourceLine> source_lines(std::string_view text) {
  std::vector<SourceLine> lines;
  text.remove_prefix(text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : text.empty() ? 0 : 1);
    std::vector<std::string_view> words = split_into_words(line);
    if (!words.empty() && !words[0].starts_with('#')) {
      lines.push_back({number, line, std::move(words)});
    }
  }
  return lines;
}

std::string suggestion(std::string_view word, std::span<const std::string_view> known) {
  word = word.substr(0, 100);
  std::string_view nearest;
  std::size_t best = (word.size() + 1) / 2 + 1;
  for (const std::string_view candidate : known) {
    if (const std::size_t distance = edit_distance(word, candidate); distance < best) {
      best = distance;
      nearest = candidate;
    }
  }
  return nearest.empty() || nearest == word ? "" : "; did you mean " + go_quoted(nearest) + "?";
}

std::optional<std::int64_t> parse_duration_us(std::string_view text) {
  constexpr std::int64_t days_max = 100'000;
  if (text.ends_with('d')) {
    const std::optional<std::int64_t> days = parse_signed(text.substr(0, text.size() - 1));
    if (!days || *days > days_max || *days < -days_max) {
      return std::nullopt;
    }
    return *days * 86'400'000'000;
  }
  Duration length;
  if (!go_parse_duration(text.ends_with("min") ? text.substr(0, text.size() - 2) : text, length)) {
    return std::nullopt;
  }
  return length.nanoseconds / 1000;
}

}  // namespace rubus::sim
