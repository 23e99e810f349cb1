// Which server of a leaf cluster a hub chooses to run its imports and mappings. See ADRs 98 and
// 124.
#pragma once

#include <algorithm>
#include <iterator>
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
//
// A cluster has one group for each account that the message reaches, and a route does not say in
// which of them it offers the detour. All groups rank their members alike, so the first of the
// chosen ways that offers the detour was chosen for that account.
template <class IsDue>
QueueMatch ways_of_detour(const QueueMatch& detour, const MatchResult& wanted,
                          const IsDue& is_due) {
  using Way = std::pair<OriginNumber, decltype(cluster_rank_of(nullptr))>;
  const auto way_of = [](const Subscription* member) {
    return Way(original_of(member).origin, cluster_rank_of(member));
  };
  const auto ways_of = [&way_of](const QueueMatch& queue) {
    std::vector<Way> all;
    std::ranges::transform(queue.imported, std::back_inserter(all), way_of);
    std::ranges::transform(queue.remotes, std::back_inserter(all), way_of);
    std::ranges::sort(all);
    return all;
  };
  const std::vector<Way> offered = ways_of(detour);
  std::vector<Way> of_clusters;
  std::vector<Way> chosen;
  for (const QueueMatch& cluster : wanted.queues) {
    if (!is_cluster_queue(cluster.name)) {
      continue;
    }
    const std::vector<Way> members = ways_of(cluster);
    if (!members.empty() && is_due(cluster.name)) {
      const Way first = std::ranges::min(members, {}, &Way::second);
      if (std::ranges::binary_search(offered, first)) {
        chosen.push_back(first);
      }
    }
    of_clusters.append_range(members);
  }
  std::ranges::sort(of_clusters);
  std::ranges::sort(chosen);
  chosen.erase(std::ranges::unique(chosen, {}, &Way::first).begin(), chosen.end());
  const auto is_passed_over = [&](const Subscription* member) {
    return !original_of(member).peer->role.is_spoke &&
           std::ranges::binary_search(of_clusters, way_of(member)) &&
           !std::ranges::binary_search(chosen, way_of(member));
  };
  QueueMatch ways = detour;
  std::erase_if(ways.imported, is_passed_over);
  std::erase_if(ways.remotes, is_passed_over);
  return ways.imported.empty() && ways.remotes.empty() ? detour : ways;
}

}  // namespace rubus
