#include "engine/auth/distinguished_name.h"

#include <algorithm>
#include <utility>

namespace rubus {

namespace {

// Takes the text up to the first of `separators` that is not escaped, without the spaces around it.
std::string_view take_name_part(std::string_view& text, std::string_view separators) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(' ')));
  std::size_t at = 0;
  std::size_t end = 0;
  while (at < text.size() && separators.find(text[at]) == std::string_view::npos) {
    const char byte = text[at];
    at = std::min(text.size(), at + (byte == '\\' ? 2 : 1));
    end = byte == ' ' ? end : at;
  }
  return std::exchange(text, text.substr(at)).substr(0, end);
}

}  // namespace

std::vector<std::string> name_attributes(std::string_view name) {
  std::vector<std::string> attributes;
  for (;; name.remove_prefix(1)) {
    std::string type(take_name_part(name, "=,+"));
    if (type.empty() || !name.starts_with('=')) {
      return {};
    }
    for (char& letter : type) {
      letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    }
    name.remove_prefix(1);
    attributes.push_back(type.append("=").append(take_name_part(name, ",+")));
    if (name.empty()) {
      std::ranges::sort(attributes);
      return attributes;
    }
  }
}

}  // namespace rubus
