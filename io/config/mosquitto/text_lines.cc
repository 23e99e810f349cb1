#include "io/config/mosquitto/text_lines.h"

#include <algorithm>

namespace rubus::io::mosquitto {

namespace {

constexpr std::string_view blank_bytes = " \t\r\v\f";

}  // namespace

std::optional<std::string> text_error(std::string_view text) {
  constexpr std::size_t bytes_max = std::size_t{2} << 20U;
  if (text.size() > bytes_max) {
    return "the file is larger than 2 MiB";
  }
  if (text.find('\0') != std::string_view::npos) {
    return "the file is binary or UTF-16; save it as UTF-8";
  }
  return std::nullopt;
}

std::vector<TextLine> lines_of(std::string_view text) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  text.remove_prefix(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
  const char line_end = text.find('\n') == std::string_view::npos ? '\r' : '\n';
  std::vector<TextLine> lines;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view whole = text.substr(0, text.find(line_end));
    text.remove_prefix(std::min(text.size(), whole.size() + 1));
    if (const std::string_view line = trim_blanks(whole); !line.empty() && line.front() != '#') {
      lines.push_back({number, line});
    }
  }
  return lines;
}

std::string_view trim_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blank_bytes)));
  return text.substr(0, text.find_last_not_of(blank_bytes) + 1);
}

std::string_view take_first_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(blank_bytes));
  text = trim_blanks(text.substr(word.size()));
  return word;
}

}  // namespace rubus::io::mosquitto
