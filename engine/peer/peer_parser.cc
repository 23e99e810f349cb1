#include "engine/peer/peer_parser.h"

#include <array>
#include <cstring>
#include <span>

#include "engine/base/ensure.h"
#include "engine/wire/message_line.h"

namespace rubus {

namespace {

constexpr std::size_t message_verb_size = 5;  // with the blank behind it

}  // namespace

void PeerParser::feed(Slice bytes) {
  ensure(!has_input(), "the parser is fed only when it asked for more");
  input_ = std::move(bytes);
  at_ = 0;
}

std::size_t PeerParser::missing_payload() const {
  return state_ == State::payload ? payload_.missing() : 0;
}

PeerResult PeerParser::next() {
  ensure(state_ != State::ended, "nothing is parsed behind an ending");
  PeerResult result = PeerResult::need_more;
  if (state_ == State::lines && lines_.is_between_lines()) {
    if (next_repeated_message()) [[likely]] {
      return PeerResult::message;
    }
    if (next_fast_message(result)) {
      if (result == PeerResult::need_more) {
        let_go();
      }
      return result;
    }
  }
  result = next_slowly();
  if (result == PeerResult::need_more) {
    let_go();
  }
  return result;
}

// The commonest case: a whole message without reply, queues and headers, to the subject of the one
// before, lies in this read. False: not so, or something is wrong; nothing was used up.
bool PeerParser::next_repeated_message() {
  const std::size_t names = last_names_.size();
  const char* const begin = input_.data() + at_;
  const std::size_t available = input_.size() - at_;
  const bool is_route = flavour_ == PeerFlavour::route;
  const char* const verb = is_route ? "RMSG " : "LMSG ";
  if (names == 0 || (last_account_size_ != 0) != (is_route && has_account_token) ||
      available < message_verb_size + names + size_digits_max + 4 ||
      std::memcmp(begin, verb, message_verb_size) != 0 ||
      std::memcmp(begin + message_verb_size, last_names_.data(), names) != 0) {
    return false;
  }
  const char* const first = begin + message_verb_size;
  PublishCommand& message = message_.message;
  if (!read_whole_message(first + names, begin + available,
                          limits.max_control_line - static_cast<std::int64_t>(names),
                          limits.max_payload, message)) {
    return false;
  }
  const std::size_t before_subject = last_account_size_ == 0 ? 0 : last_account_size_ + 1;
  message_.origin = {};
  message_.account = {first, last_account_size_};
  message_.has_queues = false;
  message_.queues.clear();
  message_.same_account = true;
  message.subject = {first + before_subject, names - 1 - before_subject};
  message.source = &input_;
  at_ += static_cast<std::size_t>(message.body.data() + message.body.size() - begin);
  return true;
}

// The common case: the whole line of a message lies in this read. False: take the slow way, which
// gives the same answer for every input.
bool PeerParser::next_fast_message(PeerResult& result) {
  const char* const begin = input_.data() + at_;
  const std::size_t available = input_.size() - at_;
  if (available < message_verb_size + 2 || std::memcmp(begin + 1, "MSG ", 4) != 0 ||
      is_blank(begin[message_verb_size])) {
    return false;
  }
  const bool is_route = flavour_ == PeerFlavour::route;
  Verb verb = Verb::leaf_message;
  if (*begin == 'H') {
    verb = Verb::header_message;
  } else if (*begin == 'R' && is_route) {
    verb = Verb::route_message;
  } else if (*begin != 'L') {
    return false;
  }
  const char* const argument = begin + message_verb_size;
  const void* found = std::memchr(argument, '\n', available - message_verb_size);
  if (found == nullptr) {
    return false;
  }
  const char* const line_feed = static_cast<const char*>(found);
  std::string_view line(argument, static_cast<std::size_t>(line_feed - argument));
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  at_ += static_cast<std::size_t>(line_feed + 1 - begin);
  verb_ = verb;
  if (static_cast<std::int64_t>(line.size()) > limits.max_control_line) {
    result = end(PeerResult::control_line_exceeded);
  } else {
    result = on_line(line, true);
  }
  return true;
}

Slice PeerParser::take_rest() {
  Slice rest = input_.part(at_, input_.size() - at_);
  let_go();
  return rest;
}

// Nothing that was read stays in memory while the connection waits for more.
void PeerParser::let_go() {
  input_ = {};
  payload_.let_go();
  at_ = 0;
}

PeerResult PeerParser::next_slowly() {
  PeerResult result = PeerResult::need_more;
  while (at_ < input_.size() && result == PeerResult::need_more) {
    result = state_ == State::payload ? on_payload() : on_line_bytes();
  }
  return result;
}

LineGrammar PeerParser::grammar_of(PeerFlavour flavour) {
  const auto verb = [](std::string_view text, Verb which,
                       ArgumentForm form = ArgumentForm::behind_blank) {
    return KnownVerb{text, static_cast<std::uint8_t>(which), form};
  };
  // What only routes say comes first.
  static constexpr std::array<KnownVerb, 17> verbs = {
      {verb("RMSG", Verb::route_message), verb("RS+", Verb::route_interest),
       verb("RS-", Verb::route_no_interest), verb("MEMBER", Verb::member),
       verb("LEADER", Verb::leader), verb("LMSG", Verb::leaf_message),
       verb("LS+", Verb::leaf_interest), verb("LS-", Verb::leaf_no_interest),
       verb("HMSG", Verb::header_message), verb("ORIGIN", Verb::origin), verb("PATH", Verb::path),
       verb("PING", Verb::ping, ArgumentForm::none), verb("PONG", Verb::pong, ArgumentForm::none),
       verb("INFO", Verb::info, ArgumentForm::anywhere),
       verb("CONNECT", Verb::connect, ArgumentForm::anywhere),
       verb("+OK", Verb::ok, ArgumentForm::none),
       verb("-ERR", Verb::error, ArgumentForm::anywhere)}};
  constexpr std::size_t first_of_leaf = 5;
  const std::span<const KnownVerb> all(verbs);
  return {all.subspan(flavour == PeerFlavour::leaf ? first_of_leaf : 0)};
}

PeerResult PeerParser::on_line_bytes() {
  switch (lines_.scan(grammar_of(flavour_), input_, at_, limits.max_control_line)) {
    case LineFound::need_more:
      return PeerResult::need_more;
    case LineFound::unknown_verb:
      return end(PeerResult::unknown_operation);
    case LineFound::too_long:
      return end(PeerResult::control_line_exceeded);
    case LineFound::line:
      break;
  }
  verb_ = static_cast<Verb>(lines_.verb().number);
  return on_line(lines_.argument(), lines_.is_in_input());
}

PeerResult PeerParser::on_payload() {
  switch (payload_.take(input_, at_, message_.message)) {
    case PayloadProgress::need_more:
      return PeerResult::need_more;
    case PayloadProgress::wrong_terminator:
      return end(PeerResult::unknown_operation);
    case PayloadProgress::complete:
      break;
  }
  state_ = State::lines;
  return PeerResult::message;
}

}  // namespace rubus
