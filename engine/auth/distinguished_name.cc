#include "engine/auth/distinguished_name.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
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

// The openssl command prints UTF-8 as \C3\BC.
std::string decode_utf8_escapes(std::string_view value) {
  std::string text;
  while (!value.empty()) {
    std::size_t size = value.front() == '\\' && value.size() > 1 ? 2 : 1;
    std::uint8_t byte = 0;
    if (size == 2 && value.size() > 2) {
      std::from_chars(value.data() + 1, value.data() + 3, byte, 16);
    }
    if (byte >= 0x80) {
      text.push_back(static_cast<char>(byte));
      size = 3;
    } else {
      text.append(value.substr(0, size));
    }
    value.remove_prefix(size);
  }
  return text;
}

std::vector<std::string> attributes_in_order(std::string_view name) {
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
    attributes.push_back(type.append("=").append(decode_utf8_escapes(take_name_part(name, ",+"))));
    if (name.empty()) {
      return attributes;
    }
  }
}

}  // namespace

std::vector<std::string> name_attributes(std::string_view name) {
  std::vector<std::string> attributes = attributes_in_order(name);
  std::ranges::sort(attributes);
  return attributes;
}

std::vector<std::vector<std::string>> user_name_candidates(std::string_view subject) {
  constexpr std::array<std::string_view, 8> repeatable = {"c",  "dc",         "l",  "o",
                                                          "ou", "postalcode", "st", "street"};
  std::vector<std::string_view> single = {"cn", "serialnumber"};  // only the first printed counts
  std::vector<std::string> kept;
  for (const std::string& each : attributes_in_order(subject)) {
    const std::string_view type = std::string_view(each).substr(0, each.find('='));
    if (std::erase(single, type) > 0 || std::ranges::count(repeatable, type) > 0) {
      kept.push_back(each);
    }
  }
  std::ranges::sort(kept);
  std::vector<std::vector<std::string>> candidates = {name_attributes(subject), kept, kept};
  std::erase_if(candidates.back(), [](const std::string& each) { return each.starts_with("dc="); });
  candidates.erase(std::unique(candidates.begin(), candidates.end()), candidates.end());
  std::erase_if(candidates, [](const auto& each) { return each.empty(); });
  return candidates;
}

}  // namespace rubus
