// A message that LeaderRelay holds until its stream has a leader.
#pragma once

#include <cstdint>
#include <string>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/context/kept_message.h"
#include "engine/wire/message_line.h"

namespace rubus {

struct HeldMessage : KeptMessage {
  Account* account = nullptr;
  std::string sender;  // only if is_logged_request()
  // Of a copy for a successor: the term in which this server has executed the request. Otherwise 0.
  std::uint64_t executed_in = 0;
};

// A HeldMessage as Delivery takes it.
class ReleasedMessage {
 public:
  explicit ReleasedMessage(const HeldMessage& held) : publish(held.command()) {
    write_line_tail(line_tail_, publish);
    source.scope = LeaderScope::only;
    source.sender = held.sender;
    held.account->index().match(publish.subject, wanted);
  }

  PublishCommand publish;
  MessageSource source;
  MatchResult wanted;

 private:
  std::string line_tail_;
};

}  // namespace rubus
