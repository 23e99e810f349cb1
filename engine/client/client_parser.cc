#include "engine/client/client_parser.h"

#include <array>
#include <cstring>
#include <utility>

#include "engine/base/byte_words.h"
#include "engine/base/ensure.h"
#include "engine/base/scratch_text.h"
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

// True if a word lies between `begin` and `stop`, and a space follows it.
bool ends_word(const char* begin, const char* stop, const char* end) {
  return stop != begin && stop != end && *stop == ' ';
}

// Reads what parse_size() accepts. Returns the place of the `separator` after it, or else null.
[[gnu::always_inline]] inline const char* read_size(const char* digits, const char* end,
                                                    char separator, std::uint32_t& size) {
  const char* at = digits;
  for (size = 0; at != end && *at >= '0' && *at <= '9'; ++at) {
    size = size * 10 + static_cast<std::uint32_t>(*at - '0');
  }
  const bool is_size = at != digits && at - digits <= std::ptrdiff_t{size_digits_max};
  return is_size && at != end && *at == separator ? at : nullptr;
}

struct Sizes {
  const char* line_end = nullptr;  // the CR; null: these are not the sizes
  std::uint32_t header = 0;
  std::uint32_t total = 0;
};

[[gnu::always_inline]] inline Sizes read_sizes(const char* at, const char* end, bool has_headers) {
  Sizes sizes;
  if (has_headers) {
    at = read_size(at, end, ' ', sizes.header);
    if (at == nullptr) {
      return sizes;
    }
    ++at;
  }
  sizes.line_end = read_size(at, end, '\r', sizes.total);
  return sizes;
}

}  // namespace

void ClientParser::feed(Slice bytes) {
  ensure(!has_input(), "the parser is fed only when it asked for more");
  keep_last_subject();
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

// The commonest case: a whole PUB without reply, to the subject of the two before it, lies in this
// read. Every byte is looked at once. False: not so, or something is wrong; nothing was used up.
// Inline: a call would be a twentieth of what a message that nobody wants costs.
[[gnu::always_inline]] inline bool ClientParser::next_repeated_publish() {
  if (!publish_.same_subject || !publish_.reply.empty()) {
    return false;
  }
  const std::size_t known = last_subject_.size();
  const char* const begin = input_.data() + at_;
  const std::size_t available = input_.size() - at_;
  const std::size_t line_min = 4 + known + 1 + 1 + 2;
  if (known == 0 || available < line_min + size_digits_max || std::memcmp(begin, "PUB ", 4) != 0 ||
      begin[4 + known] != ' ' || !is_same_name({begin + 4, known}, last_subject_)) {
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
  if (state_ == State::lines && lines_.is_between_lines() && is_gate_open &&
      (next_repeated_publish() || next_whole_publish())) [[likely]] {
    return ParseResult::publish;
  }
  return next_slowly();
}

// The common case: a whole PUB or HPUB, with single spaces in its line, lies in this read. False:
// nothing was used up. The slow way gives the same answer for every input.
[[gnu::noinline]] bool ClientParser::next_whole_publish() {
  const char* const begin = input_.data() + at_;
  const char* const end = input_.data() + input_.size();
  if (end - begin < 9) {
    return false;
  }
  const bool has_headers = *begin == 'H';
  const char* const subject = begin + (has_headers ? 5 : 4);
  if (std::memcmp(subject - 4, "PUB ", 4) != 0 || (has_headers && !limits.headers)) {
    return false;
  }
  const char* const name_end = find_space_or_control(subject, end);
  if (!ends_word(subject, name_end, end)) {
    return false;
  }
  const char* const tail = name_end + 1;
  std::string_view reply;
  Sizes sizes = read_sizes(tail, end, has_headers);
  if (sizes.line_end == nullptr) {
    const char* const reply_end = find_space_or_control(tail, end);
    if (!ends_word(tail, reply_end, end)) {
      return false;
    }
    reply = text_between(tail, reply_end);
    sizes = read_sizes(reply_end + 1, end, has_headers);
  }
  const auto [at, header, total] = sizes;
  if (at == nullptr || has_headers != (header > 0) || header > total ||
      (limits.max_payload >= 0 && total > limits.max_payload) ||
      at - subject > limits.max_control_line || end - at < std::ptrdiff_t{total} + 4 ||
      at[1] != '\n' || std::memcmp(at + 2 + total, "\r\n", 2) != 0) {
    return false;
  }
  const std::string_view name = text_between(subject, name_end);
  const std::string_view body(at + 2, std::size_t{total} + 2);
  publish_ = {.subject = name,
              .reply = reply,
              .header_size = header,
              .total_size = total,
              .has_headers = has_headers,
              .same_subject = is_same_name(name, last_subject_),
              .origin = {OriginKind::request},
              .line_tail = text_between(tail, body.data()),
              .body = body,
              .source = &input_};
  last_subject_ = name;
  at_ += static_cast<std::size_t>(body.data() + body.size() - begin);
  return true;
}

void ClientParser::keep_last_subject() {
  if (last_subject_.data() != kept_subject_.data()) {
    last_subject_ = kept_subject_.assign(last_subject_);
  }
}

// Nothing that was read stays in memory while the connection waits for more.
void ClientParser::let_go() {
  keep_last_subject();
  input_ = {};
  payload_.let_go();
  at_ = 0;
}

[[gnu::noinline]] ParseResult ClientParser::next_slowly() {
  ParseResult result = ParseResult::need_more;
  while (at_ < input_.size() && result == ParseResult::need_more) {
    result = state_ == State::payload ? on_payload() : on_line_bytes();
  }
  if (result == ParseResult::need_more) {
    let_go();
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
