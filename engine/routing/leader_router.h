// LeaderRouter: what Delivery and the routes need of JetStream's relay (ADR 78).
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/routing/message_source.h"
#include "engine/routing/subject_index.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class Account;

// Which server's JetStream acts on one message.
struct LeaderChoice {
  enum class Kind : std::uint8_t { none, local, remote, held };

  Kind kind = Kind::none;
  LeaderScope leader_scope = LeaderScope::any;  // for the chosen server
  const PeerLink* link = nullptr;               // of Kind::remote
  std::uint64_t gate = 0;                       // of Kind::held: where the sender may have to wait

  // `to` is null for this server.
  LeaderScope scope_for(const PeerLink* to) const {
    if (kind == Kind::none) {
      return LeaderScope::any;
    }
    return kind != Kind::held && to == link ? leader_scope : LeaderScope::elsewhere;
  }
};

// No other server's JetStream gets the message. What a stream import brings can have the scope
// `only` at several servers, but its reply subject is restricted.
inline bool is_sole_addressee(LeaderScope scope, MessageOrigin origin) {
  return scope == LeaderScope::here || (scope == LeaderScope::only && !origin.is_reply_restricted);
}

struct LeaderRouter {
  // Runs in the middle of a fan-out, so it neither publishes nor changes subscriptions.
  std::function<LeaderChoice(Account&, const MessageSource&, const PublishCommand&,
                             const MatchResult&)>
      choose;
  // A route has brought a message that may answer a pull request.
  std::function<void(const Account&, const PublishCommand&)> on_routed_answer;
  // A route has brought a message for a leader, and this server is none.
  std::function<void(Account&, const PublishCommand&)> on_misdirected;
  // The argument of a LEADER line that names no scope. Returns false if it is malformed.
  std::function<bool(PeerLink&, std::string_view)> on_notice;
  std::function<void(const PeerLink&)> on_route_closed;
};

}  // namespace rubus
