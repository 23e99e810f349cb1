// Which server of a leaf cluster a hub chooses to run its imports and mappings. See ADRs 98 and
// 124.
#pragma once

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/delivery/remote_members.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/internal_queues.h"

namespace rubus {

// A publisher's messages stay in order only if they all go to the same server of a leaf cluster.
// That is the one behind the oldest leaf connection, or else behind the oldest route that works.
inline auto cluster_rank_of(const Subscription* member) {
  const PeerLink& link = *original_of(member).peer;
  return std::tuple(link.kind() != ConnectionKind::leaf, link.role.is_paused_route(),
                    link.number().value);
}

// The members of a detour that return no second copy. A leaf cluster that gets the message for its
// imports anyway has to get the detour at the same server. `is_due` says whether this server
// chooses a member of a group.
template <class IsDue>
QueueMatch ways_of_detour(const QueueMatch& detour, const MatchResult& wanted,
                          const IsDue& is_due) {
  const auto way_of = [](const Subscription* member) {
    return std::pair(original_of(member).peer->number().value, original_of(member).origin);
  };
  std::vector<Subscription*> passed_over;
  for (const QueueMatch& cluster : wanted.queues) {
    if (!is_cluster_queue(cluster.name)) {
      continue;
    }
    std::vector<Subscription*> members = cluster.imported;
    members.append_range(cluster.remotes);
    if (!members.empty() && is_due(cluster.name)) {
      const auto chosen = way_of(std::ranges::min(members, {}, cluster_rank_of));
      std::erase_if(members, [&](const Subscription* each) { return way_of(each) == chosen; });
    }
    passed_over.append_range(members);
  }
  std::ranges::sort(passed_over, {}, way_of);
  const auto is_passed_over = [&](const Subscription* member) {
    return !original_of(member).peer->role.is_spoke &&
           std::ranges::binary_search(passed_over, way_of(member), {}, way_of);
  };
  QueueMatch ways = detour;
  std::erase_if(ways.imported, is_passed_over);
  std::erase_if(ways.remotes, is_passed_over);
  return ways.imported.empty() && ways.remotes.empty() ? detour : ways;
}

}  // namespace rubus
