// The lines of Mosquitto's files, as editors on any system save them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rubus::io::mosquitto {

struct TextLine {
  std::size_t number = 0;  // from 1
  std::string_view text;   // trimmed, not empty and not a comment
};

// Why the text cannot be one of these files.
std::optional<std::string> text_error(std::string_view text);
std::vector<TextLine> lines_of(std::string_view text);

std::string_view trim_blanks(std::string_view text);
// Removes the first word and the blanks after it from the trimmed `text`.
std::string_view take_first_word(std::string_view& text);

}  // namespace rubus::io::mosquitto
