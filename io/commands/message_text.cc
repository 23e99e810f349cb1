#include "io/commands/message_text.h"

#include <algorithm>

#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"

namespace rubus::io {

namespace {

constexpr std::string_view first_line = "NATS/1.0\r\n";

// Line ends and tabs are what they are, all else that cannot be seen is escaped.
void append_visible(std::string& text, std::string_view raw) {
  while (!raw.empty()) {
    const std::size_t end = std::min(raw.find_first_of("\n\t"), raw.size());
    text += visible_text(raw.substr(0, end));
    if (end < raw.size()) {
      text.push_back(raw[end]);
    }
    raw.remove_prefix(std::min(end + 1, raw.size()));
  }
}

}  // namespace

std::string message_text(const ClientMessage& message) {
  std::string text;
  std::string_view headers = message.headers;
  headers.remove_prefix(std::min(headers.find("\r\n"), headers.size()));
  while (headers.starts_with("\r\n") && headers.size() > 4) {
    headers.remove_prefix(2);
    const std::string_view line = headers.substr(0, headers.find("\r\n"));
    text += visible_text(line) + "\n";
    headers.remove_prefix(line.size());
  }
  text += text.empty() ? "" : "\n";
  append_visible(text, message.body);
  return text + "\n";
}

std::optional<std::string> add_header(const std::string& line, std::string& headers) {
  const std::size_t colon = line.find(':');
  const bool has_name = colon != std::string::npos && colon > 0 &&
                        std::all_of(line.begin(), line.begin() + static_cast<std::ptrdiff_t>(colon),
                                    [](char letter) { return letter > ' ' && letter < '\x7f'; });
  if (!has_name || line.find_first_of("\r\n") != std::string::npos) {
    return "not of the form 'Name: value'";
  }
  headers.resize(headers.empty() ? 0 : headers.size() - 2);  // the empty line
  headers += (headers.empty() ? std::string(first_line) : "") + line + "\r\n\r\n";
  return std::nullopt;
}

std::optional<std::string> subject_of_topic_filter(const std::string& text) {
  if (text.find_first_of("+#") == std::string::npos || has_wildcard(text)) {
    return std::nullopt;
  }
  const std::optional<mqtt::ParsedFilter> filter = mqtt::parse_filter(text);
  return filter.has_value() ? std::optional(filter->subject) : std::nullopt;
}

}  // namespace rubus::io
