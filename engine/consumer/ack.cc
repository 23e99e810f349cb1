#include "engine/consumer/ack.h"

#include <algorithm>
#include <array>
#include <string>

#include "engine/base/json_reader.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::size_t tokens_of_old_form = 9;
constexpr std::size_t tokens_of_new_form = 11;
constexpr std::size_t added_by_new_form = 2;

// `{"delay":1000000}` or "10s"; anything else is no delay.
Duration read_delay(std::string_view text) {
  Duration delay;
  if (text.empty() || text.front() != '{') {
    return go_parse_duration(text, delay) ? delay : Duration();
  }
  JsonReader json(text);
  std::string key;
  json.begin_object();
  while (json.next_member(key)) {
    if (key != "delay") {
      json.skip_value();
    } else if (!json.read_integer(delay.nanoseconds)) {
      return {};
    }
  }
  return json.failed() ? Duration() : delay;
}

}  // namespace

std::optional<AckSubject> read_ack_subject(std::string_view subject) {
  std::array<std::string_view, tokens_of_new_form> tokens;
  std::size_t count = 0;
  TokenCursor cursor(subject);
  std::string_view token;
  while (cursor.next(token)) {
    if (count < tokens.size()) {
      tokens[count] = token;
    }
    ++count;
  }
  if (count != tokens_of_old_form && count < tokens_of_new_form) {
    return std::nullopt;
  }
  const std::size_t first = 2 + (count == tokens_of_old_form ? 0 : added_by_new_form);
  return AckSubject{tokens[first],
                    tokens[first + 1],
                    parse_unsigned(tokens[first + 3]),
                    parse_unsigned(tokens[first + 4]).value_or(0),
                    static_cast<std::uint32_t>(parse_unsigned(tokens[first + 2]).value_or(0)),
                    tokens[first + 5],
                    tokens[first + 6]};
}

Ack read_ack(std::string_view payload) {
  if (payload.empty() || payload == "+ACK" || payload == "+OK") {
    return {};
  }
  const std::size_t word_size = std::min(payload.size(), payload.find(' '));
  const std::string_view word = payload.substr(0, word_size);
  std::string_view detail = payload.substr(word_size);
  detail.remove_prefix(std::min(detail.size(), detail.find_first_not_of(' ')));
  if (word == "-NAK") {
    return {AckKind::refused, read_delay(detail), {}};
  }
  if (payload == "+WPI") {
    return {AckKind::in_progress, {}, {}};
  }
  if (word == "+TERM") {
    return {AckKind::terminated, {}, detail};
  }
  return {word == "+NXT" ? AckKind::next : AckKind::unknown, {}, detail};
}

}  // namespace rubus
