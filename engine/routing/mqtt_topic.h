// MQTT topics, filters and their NATS subjects.
//
// A level becomes a token. As in nats-server, an empty level becomes "/" and a dot "//". What a
// subject cannot hold becomes "/%XX": spaces, control characters, and a level that is "*" or ">".
// No level contains a slash, so every topic maps back unchanged.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace rubus::mqtt {

inline constexpr std::size_t string_bytes_max = 0xFFFF;

// Well-formed UTF-8 without U+0000, of at most 65,535 bytes (MQTT 5, section 1.5.4).
bool is_valid_string(std::string_view text);
bool is_valid_topic(std::string_view topic);

// Replaces `subject`. False if the topic is invalid.
bool topic_to_subject(std::string_view topic, std::string& subject);
// Replaces `topic`. False unless `subject` is the subject of a topic. Permissions name subjects,
// so a second subject for a topic would bypass them.
bool subject_to_topic(std::string_view subject, std::string& topic);

struct ParsedFilter {
  std::string subject;
  std::string group;  // the share name as a token; empty if the filter is not shared
};
std::optional<ParsedFilter> parse_filter(std::string_view filter);

// "a/#" also matches "a". Returns "a" for "a.>", and nothing for other subjects.
inline std::string_view parent_subject(std::string_view subject) {
  return subject.ends_with(".>") ? subject.substr(0, subject.size() - 2) : std::string_view();
}

// "%XX", which the header mapping uses too.
void append_percent_escape(std::string& text, char byte);
std::optional<char> read_percent_escape(std::string_view text);

}  // namespace rubus::mqtt
