#include "sim/scenario/word_cursor.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/history/event.h"
#include "engine/text/go_text.h"

namespace rubus::sim {

WordCursor::WordCursor(const SourceLine& line, std::string& error) : line_(line), error_(error) {
  for (const std::string_view word : line.words) {
    if (word.starts_with('#')) {
      break;
    }
    const std::size_t equals = word.find('=');
    if (equals == std::string_view::npos || words_.empty()) {
      words_.push_back(word);
      continue;
    }
    for (const std::string_view part : {word.substr(0, equals), word.substr(equals + 1)}) {
      if (!part.empty()) {
        words_.push_back(part);
      }
    }
  }
}

std::string_view WordCursor::peek() const {
  return at_end() ? words_.back().substr(words_.back().size()) : words_[next_];
}

std::string_view WordCursor::take() { return at_end() ? peek() : words_[next_++]; }

bool WordCursor::accept(std::string_view word) {
  const bool matches = !at_end() && peek() == word;
  next_ += matches ? 1U : 0U;
  return matches;
}

std::size_t WordCursor::choose(std::string_view what, const Words& known) {
  const std::string_view word = take();
  const auto found = std::find(known.begin(), known.end(), word);
  if (found != known.end()) {
    return static_cast<std::size_t>(found - known.begin());
  }
  std::string hint = suggestion(word, known);
  if (hint.empty()) {
    for (const std::string_view each : known) {
      hint.append(hint.empty() ? "; known: " : ", ").append(each);
    }
  }
  fail_expected(word, std::string(what), hint);
  return 0;
}

void WordCursor::require(const Words& sequence) {
  for (const std::string_view word : sequence) {
    if (!accept(word)) {
      fail_expected(peek(), go_quoted(word));
    }
  }
}

std::int64_t WordCursor::number(std::int64_t min, std::int64_t max, std::string_view unit) {
  const std::string_view word = take();
  const std::optional<std::int64_t> value =
      word.ends_with(unit) ? parse_signed(word.substr(0, word.size() - unit.size())) : std::nullopt;
  if (!value || *value < min || *value > max) {
    fail_expected(word, "a whole number from " + std::to_string(min).append(unit) + " to " +
                            std::to_string(max).append(unit));
    return min;
  }
  return *value;
}

std::int64_t WordCursor::duration(std::int64_t min_us, std::int64_t max_us) {
  const std::string_view word = take();
  const std::optional<std::int64_t> value = parse_duration_us(word);
  if (!value) {
    fail_expected(word, "a duration such as 500ms, 1.5s or 2m");
  } else if (*value < min_us || *value > max_us) {
    fail_expected(word, "a duration from " + rounded_duration_text(min_us) + " to " +
                            rounded_duration_text(max_us));
  }
  return std::clamp(value.value_or(min_us), min_us, max_us);
}

std::string WordCursor::rest() const {
  std::string text;
  for (std::size_t at = next_; at < words_.size(); ++at) {
    text.append(text.empty() ? "" : " ").append(words_[at]);
  }
  return text;
}

void WordCursor::fail(std::string_view word, const std::string& message) {
  if (error_.empty()) {
    error_ = line_.position(word) + message;
  }
}

void WordCursor::fail_expected(std::string_view word, const std::string& what,
                               const std::string& hint) {
  fail(word, "expected " + what + ", found " +
                 (word.empty() ? "the end of the line" : go_quoted(word.substr(0, 80))) + hint);
}

}  // namespace rubus::sim
