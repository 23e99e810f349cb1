// ClientParser: bytes of a client connection → commands, resumable at every byte.
//
// Decides syntax only: verbs, argument counts, sizes, control-line and payload limits, payload
// terminators. It never looks at subjects or payload content. Feeding the same bytes in any
// chunks gives the same commands and the same ending (split invariance, property-tested).
// Time is linear in the bytes fed; memory is bounded by one control line and one payload, and a
// payload's memory grows with the bytes received, not with the size announced.
// Source: client_protocol.md §1 and §5.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/block.h"
#include "engine/wire/line_scanner.h"
#include "engine/wire/payload_assembly.h"
#include "engine/wire/publish_command.h"

namespace rubus {

enum class ParseResult : std::uint8_t {
  need_more,
  connect,      // argument() is the JSON
  info,         // argument() is the JSON
  publish,      // publish() is set
  subscribe,    // subscribe() is set
  unsubscribe,  // unsubscribe() is set
  ping,
  pong,
  ok,
  connect_required,  // gate closed, and the next byte is not that of CONNECT; it is not used up
  // Endings: nothing may be parsed after one of these.
  unknown_operation,
  argument_error,  // closed without -ERR
  control_line_exceeded,
  payload_exceeded,
  client_error,  // -ERR from a client: closed without -ERR
};

struct ParserLimits {
  std::int64_t max_control_line = 4096;
  std::int64_t max_payload = 1'048'576;  // -1: unlimited
  bool headers = false;                  // HPUB allowed
};

struct SubscribeCommand {
  std::string_view subject;
  std::string_view queue;
  std::string_view sid;
};

struct UnsubscribeCommand {
  std::string_view sid;
  std::uint32_t max = 0;  // 0: now
};

class ClientParser {
 public:
  explicit ClientParser(BlockPool& pool) : payload_(pool) {}
  ClientParser(const ClientParser&) = delete;
  ClientParser& operator=(const ClientParser&) = delete;

  ParserLimits limits;
  // While closed only CONNECT may begin a command.
  bool is_gate_open = true;

  // The next bytes; the ones before must be used up (next() said need_more).
  void feed(Slice bytes);
  // The next command. Views stay valid until the next call of next() or feed().
  ParseResult next();

  const PublishCommand& publish() const { return publish_; }
  const SubscribeCommand& subscribe() const { return subscribe_; }
  const UnsubscribeCommand& unsubscribe() const { return unsubscribe_; }
  std::string_view argument() const { return lines_.argument(); }

  bool has_input() const { return at_ < input_.size(); }
  // Bytes of the payload begun that are still to come; the shell reads them in one go.
  std::size_t missing_payload() const;
  // Bytes kept between reads, for the memory bound.
  // Frees the blocks of the last publish before a pause; its views become invalid.
  void release_message();
  // The last call. A closed session stays until its subscriptions are removed.
  void discard_input() {
    payload_.drop();
    input_ = {};
    at_ = 0;
  }
  std::size_t kept_bytes() const { return lines_.kept_bytes() + payload_.kept_bytes(); }

  template <class V>
  void visit(V& v) const {
    v("state", state_);
    lines_.visit(v);
    v("assembled", payload_.kept_bytes());
    v("payload_wanted", payload_.wanted());
  }

 private:
  enum class State : std::uint8_t { lines, payload, ended };

  bool next_repeated_publish();
  bool next_whole_publish();
  ParseResult next_slowly();
  ParseResult on_line_bytes();
  ParseResult on_payload();
  ParseResult parse_publish(std::string_view argument, bool is_header_publish);
  ParseResult parse_subscribe(std::string_view argument);
  ParseResult parse_unsubscribe(std::string_view argument);
  ParseResult begin_payload(std::string_view subject);
  void keep_last_subject();
  void let_go();
  ParseResult end(ParseResult result) {
    state_ = State::ended;
    return result;
  }

  State state_ = State::lines;
  Slice input_;
  std::size_t at_ = 0;

  LineScanner lines_;
  std::string tail_text_;          // line_tail when it cannot be a view of the input
  std::string_view last_subject_;  // in input_, or else in kept_subject_
  std::string kept_subject_;
  PublishCommand publish_;
  SubscribeCommand subscribe_;
  UnsubscribeCommand unsubscribe_;

  PayloadAssembly payload_;
};

}  // namespace rubus
