#include "engine/client/client_parser.h"

#include <array>
#include <cstring>

#include "engine/base/ensure.h"
#include "engine/wire/message_line.h"

namespace rubus {

namespace {

enum class Verb : std::uint8_t {
  connect,
  info,
  error,
  publish,
  header_publish,
  subscribe,
  unsubscribe,
  ping,
  pong,
  ok,
};

constexpr KnownVerb verb(std::string_view text, Verb which,
                         ArgumentForm form = ArgumentForm::behind_blank) {
  return {text, static_cast<std::uint8_t>(which), form};
}

constexpr std::array<KnownVerb, 10> verbs = {
    {verb("PUB", Verb::publish), verb("HPUB", Verb::header_publish), verb("SUB", Verb::subscribe),
     verb("UNSUB", Verb::unsubscribe), verb("PING", Verb::ping, ArgumentForm::none),
     verb("PONG", Verb::pong, ArgumentForm::none),
     verb("CONNECT", Verb::connect, ArgumentForm::anywhere),
     verb("INFO", Verb::info, ArgumentForm::anywhere), verb("+OK", Verb::ok, ArgumentForm::none),
     verb("-ERR", Verb::error)}};
constexpr LineGrammar grammar{verbs, true};

}  // namespace

void ClientParser::feed(Slice bytes) {
  ensure(!has_input(), "the parser is fed only when it asked for more");
  input_ = std::move(bytes);
  at_ = 0;
}

void ClientParser::release_message() {
  payload_.let_go();
  if (!has_input()) {
    feed({});
  }
}

std::size_t ClientParser::missing_payload() const {
  return state_ == State::payload ? payload_.missing() : 0;
}

// The commonest case: a whole PUB without reply, to the subject of the publish before, lies in this
// read. Every byte is looked at once. False: not so, or something is wrong; nothing was used up.
// Inline: a call would be a twentieth of what a message that nobody wants costs.
[[gnu::always_inline]] inline bool ClientParser::next_repeated_publish() {
  const std::size_t known = last_subject_.size();
  const char* const begin = input_.data() + at_;
  const std::size_t available = input_.size() - at_;
  const std::size_t line_min = 4 + known + 1 + 1 + 2;
  if (known == 0 || available < line_min + size_digits_max || std::memcmp(begin, "PUB ", 4) != 0 ||
      begin[4 + known] != ' ' || std::memcmp(begin + 4, last_subject_.data(), known) != 0) {
    return false;
  }
  if (!read_whole_message(begin + 4 + known + 1, begin + available,
                          limits.max_control_line - static_cast<std::int64_t>(known) - 1,
                          limits.max_payload, publish_)) {
    return false;
  }
  publish_.subject = {begin + 4, known};
  publish_.source = &input_;
  at_ += static_cast<std::size_t>(publish_.body.data() + publish_.body.size() - begin);
  return true;
}

ParseResult ClientParser::next() {
  ensure(state_ != State::ended, "nothing is parsed behind an ending");
  ParseResult result = ParseResult::need_more;
  if (state_ == State::lines && lines_.is_between_lines() && is_gate_open) {
    if (next_repeated_publish()) [[likely]] {
      return ParseResult::publish;
    }
    if (next_fast_publish(result)) {
      return result;
    }
  }
  result = next_slowly();
  if (result == ParseResult::need_more) {
    let_go();
  }
  return result;
}

// The common case: a whole "PUB …" or "HPUB …" line lies in this read. False: take the slow way,
// which gives the same answer for every input.
bool ClientParser::next_fast_publish(ParseResult& result) {
  const char* begin = input_.data() + at_;
  const std::size_t available = input_.size() - at_;
  if (available < 9) {
    return false;
  }
  const bool has_headers = *begin == 'H';
  const std::size_t verb = has_headers ? 5 : 4;
  if (std::memcmp(begin, has_headers ? "HPUB " : "PUB ", verb) != 0 || is_blank(begin[verb])) {
    return false;
  }
  // Why one further: the first byte of an argument is taken as it is, even a line end.
  const void* found = std::memchr(begin + verb + 1, '\n', available - verb - 1);
  if (found == nullptr) {
    return false;
  }
  const char* line_feed = static_cast<const char*>(found);
  if (line_feed[-1] != '\r' || line_feed - 1 == begin + verb) {
    return false;
  }
  const std::string_view argument(begin + verb,
                                  static_cast<std::size_t>(line_feed - 1 - begin) - verb);
  at_ += static_cast<std::size_t>(line_feed + 1 - begin);
  if (static_cast<std::int64_t>(argument.size()) > limits.max_control_line) {
    result = end(ParseResult::control_line_exceeded);
    return true;
  }
  result = parse_publish(argument, has_headers);
  if (result == ParseResult::need_more) {
    let_go();
  }
  return true;
}

// Nothing that was read stays in memory while the connection waits for more.
void ClientParser::let_go() {
  input_ = {};
  payload_.let_go();
  at_ = 0;
}

ParseResult ClientParser::next_slowly() {
  ParseResult result = ParseResult::need_more;
  while (at_ < input_.size() && result == ParseResult::need_more) {
    result = state_ == State::payload ? on_payload() : on_line_bytes();
  }
  return result;
}

ParseResult ClientParser::on_line_bytes() {
  if (!is_gate_open && lines_.is_between_lines() && in_capitals(input_.data()[at_]) != 'C') {
    return ParseResult::connect_required;
  }
  switch (lines_.scan(grammar, input_, at_, limits.max_control_line)) {
    case LineFound::need_more:
      return ParseResult::need_more;
    case LineFound::unknown_verb:
      return end(ParseResult::unknown_operation);
    case LineFound::too_long:
      return end(ParseResult::control_line_exceeded);
    case LineFound::line:
      break;
  }
  const auto verb = static_cast<Verb>(lines_.verb().number);
  switch (verb) {
    case Verb::connect:
      return ParseResult::connect;
    case Verb::info:
      return ParseResult::info;
    case Verb::error:
      return end(ParseResult::client_error);
    case Verb::publish:
    case Verb::header_publish:
      return parse_publish(argument(), verb == Verb::header_publish);
    case Verb::subscribe:
      return parse_subscribe(argument());
    case Verb::unsubscribe:
      return parse_unsubscribe(argument());
    case Verb::ping:
      return ParseResult::ping;
    case Verb::pong:
      return ParseResult::pong;
    case Verb::ok:
      break;
  }
  return ParseResult::ok;
}

ParseResult ClientParser::on_payload() {
  switch (payload_.take(input_, at_, publish_)) {
    case PayloadProgress::need_more:
      return ParseResult::need_more;
    case PayloadProgress::wrong_terminator:
      return end(ParseResult::unknown_operation);
    case PayloadProgress::complete:
      break;
  }
  state_ = State::lines;
  return ParseResult::publish;
}

}  // namespace rubus
