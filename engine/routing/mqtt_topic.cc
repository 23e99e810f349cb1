#include "engine/routing/mqtt_topic.h"

#include <algorithm>
#include <array>

#include "engine/routing/subject.h"
#include "engine/text/go_text.h"

namespace rubus::mqtt {

namespace {

constexpr std::string_view hex_digits = "0123456789ABCDEF";

using ByteMap = std::array<char, 256>;

// Printable ASCII maps to itself and one separator to the other. 0: the byte needs the full rules.
constexpr ByteMap plain_map(char separator, char replacement) {
  ByteMap map{};
  for (char byte = '!'; byte <= '~'; ++byte) {
    map[static_cast<unsigned char>(byte)] = byte;
  }
  for (const char byte : std::string_view("./+#*>")) {
    map[static_cast<unsigned char>(byte)] = 0;
  }
  map[static_cast<unsigned char>(separator)] = replacement;
  return map;
}
constexpr ByteMap plain_to_subject = plain_map('/', '.');
constexpr ByteMap plain_to_topic = plain_map('.', '/');

// The common case in one pass: no escape and no empty level.
bool map_plain(std::string_view from, const ByteMap& map, char separator, std::string& to) {
  if (to.size() != from.size()) {
    to.resize(from.size());
  }
  char* out = to.data();
  char previous = separator;
  for (const char byte : from) {
    const char mapped = map[static_cast<unsigned char>(byte)];
    if (mapped == 0 || (byte == previous && byte == separator)) {
      return false;
    }
    *out++ = mapped;
    previous = byte;
  }
  return previous != separator && from.size() <= string_bytes_max;
}

bool needs_escape(char byte) { return static_cast<unsigned char>(byte) <= ' ' || byte == 0x7F; }

bool has_wildcard_byte(std::string_view text) {
  return text.find('+') != std::string_view::npos || text.find('#') != std::string_view::npos;
}

void append_token(std::string& subject, std::string_view level) {
  if (level.empty()) {
    subject.push_back('/');
  }
  const bool is_nats_wildcard = level == "*" || level == ">";
  for (const char byte : level) {
    if (byte == '.') {
      subject.append("//");
    } else if (is_nats_wildcard || needs_escape(byte)) {
      subject.push_back('/');
      append_percent_escape(subject, byte);
    } else {
      subject.push_back(byte);
    }
  }
}

// False if append_token() would not have written the token in this way.
bool append_level(std::string& topic, std::string_view token) {
  if (token == "/") {
    return true;
  }
  if (token.empty() || token == "*" || token == ">") {
    return false;
  }
  const bool is_nats_wildcard = token == "/%2A" || token == "/%3E";
  while (!token.empty()) {
    const char byte = token.front();
    token.remove_prefix(1);
    if (byte != '/' && !needs_escape(byte)) {
      topic.push_back(byte);
    } else if (byte == '/' && token.starts_with('/')) {
      topic.push_back('.');
      token.remove_prefix(1);
    } else if (const std::optional<char> escaped = read_percent_escape(token);
               byte == '/' && escaped.has_value() && (is_nats_wildcard || needs_escape(*escaped))) {
      topic.push_back(*escaped);
      token.remove_prefix(3);
    } else {
      return false;
    }
  }
  return true;
}

// False if a wildcard is misplaced.
bool map_levels(std::string_view levels, std::string& subject) {
  subject.clear();
  for (;;) {
    const std::string_view level = levels.substr(0, levels.find('/'));
    const bool is_last = level.size() == levels.size();
    if (level == "+") {
      subject.push_back('*');
    } else if (level == "#" && is_last) {
      subject.push_back('>');
    } else if (has_wildcard_byte(level)) {
      return false;
    } else {
      append_token(subject, level);
    }
    if (is_last) {
      return true;
    }
    subject.push_back('.');
    levels.remove_prefix(level.size() + 1);
  }
}

}  // namespace

bool is_valid_string(std::string_view text) {
  return text.size() <= string_bytes_max && text.find('\0') == std::string_view::npos &&
         is_valid_utf8(text);
}

bool is_valid_topic(std::string_view topic) {
  return !topic.empty() && !has_wildcard_byte(topic) && is_valid_string(topic);
}

bool topic_to_subject(std::string_view topic, std::string& subject) {
  return map_plain(topic, plain_to_subject, '/', subject) ||
         (is_valid_topic(topic) && map_levels(topic, subject));
}

bool subject_to_topic(std::string_view subject, std::string& topic) {
  if (map_plain(subject, plain_to_topic, '.', topic)) [[likely]] {
    return true;
  }
  topic.clear();
  TokenCursor cursor(subject);
  for (std::string_view token; cursor.next(token);) {
    if (!append_level(topic, token)) {
      return false;
    }
    if (!cursor.is_last()) {
      topic.push_back('/');
    }
  }
  return is_valid_topic(topic);
}

std::optional<ParsedFilter> parse_filter(std::string_view filter) {
  constexpr std::string_view share_prefix = "$share/";
  if (!is_valid_string(filter)) {
    return std::nullopt;
  }
  ParsedFilter parsed;
  if (filter.starts_with(share_prefix)) {
    filter.remove_prefix(share_prefix.size());
    const std::string_view name = filter.substr(0, filter.find('/'));
    if (name.empty() || has_wildcard_byte(name)) {
      return std::nullopt;
    }
    append_token(parsed.group, name);
    filter.remove_prefix(std::min(filter.size(), name.size() + 1));
  }
  if (filter.empty() || !map_levels(filter, parsed.subject)) {
    return std::nullopt;
  }
  return parsed;
}

void append_percent_escape(std::string& text, char byte) {
  const std::size_t value = static_cast<unsigned char>(byte);
  text.append({'%', hex_digits[value / 16], hex_digits[value % 16]});
}

std::optional<char> read_percent_escape(std::string_view text) {
  if (text.size() < 3 || text[0] != '%') {
    return std::nullopt;
  }
  const std::size_t high = hex_digits.find(text[1]);
  const std::size_t low = hex_digits.find(text[2]);
  if (high == std::string_view::npos || low == std::string_view::npos) {
    return std::nullopt;
  }
  return static_cast<char>(high * 16 + low);
}

}  // namespace rubus::mqtt
