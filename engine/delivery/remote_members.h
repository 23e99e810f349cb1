// The order in which a queue group's members behind links are chosen.
#pragma once

#include <cstdint>

#include "engine/accounts/account_imports.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/audience.h"
#include "engine/routing/message_source.h"

namespace rubus {

// Whether its owner is on or behind a paused server.
inline bool is_paused(const Subscription* subscription) {
  const Subscription& own = original_of(subscription);
  return own.kind == SubscriptionKind::peer && own.peer->role.is_paused_route();
}

// First the members of equal right, then those that serve only if nobody else can, and then those
// on or behind a paused server.
enum class MemberRank : std::uint8_t { none, equal, last, paused };

inline MemberRank rank_of(const MessageSource& source, const PublishCommand& publish,
                          const Subscription& remote) {
  if (!remote.peer->may_take(source, remote, publish.subject)) {
    return MemberRank::none;
  }
  if (remote.peer->role.is_paused_route()) [[unlikely]] {
    return MemberRank::paused;
  }
  if (remote.peer->is_last_choice(remote)) {
    return MemberRank::last;
  }
  // What came over a link has already been chosen for this server.
  const bool is_near = remote.peer->kind() == ConnectionKind::sibling ||
                       source.kind == ConnectionKind::client ||
                       source.kind == ConnectionKind::sibling;
  return is_near ? MemberRank::equal : MemberRank::last;
}

inline std::uint64_t weight_of(const MessageSource& source, const PublishCommand& publish,
                               const QueueMatch& queue, MemberRank wanted) {
  std::uint64_t sum = 0;
  for (const Subscription* remote : queue.remotes) {
    sum += rank_of(source, publish, *remote) == wanted ? remote->weight : 0;
  }
  return sum;
}

}  // namespace rubus
