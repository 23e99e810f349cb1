// Which queue groups a server serves after it has mapped a peer's message. See ADR 124.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "engine/delivery/hub_groups.h"
#include "engine/links/peer_links.h"
#include "engine/routing/audience.h"
#include "engine/routing/internal_queues.h"
#include "engine/routing/message_source.h"
#include "engine/routing/subject.h"

namespace rubus {

inline bool is_group_of_clients(const QueueMatch& queue) {
  return !is_observer_queue(queue.name) && !is_cluster_queue(queue.name);
}

// If so, the sender has chosen a way to the group.
inline bool wants_subject(const QueueMatch& queue, std::string_view sent) {
  const auto matches = [sent](const Subscription* each) {
    return subject_matches(each->subject(), sent);
  };
  return std::ranges::any_of(queue.members, matches) ||
         std::ranges::any_of(queue.remotes, matches) ||
         std::ranges::any_of(queue.imported, matches);
}

// Where a hub chooses no server, each one that has a member maps a copy of its own. The hub itself
// has not seen the new subject.
inline bool is_served_elsewhere(const MessageSource& source, const QueueMatch& queue) {
  const auto is_route = [](const Subscription* each) {
    return peer_kind_of(*each) == ConnectionKind::route;
  };
  const auto is_route_or_hub = [&](const Subscription* each) {
    return is_route(each) || each->peer == source.peer;
  };
  return source.hub_copy == HubCopy::each && queue.members.empty() && queue.imported.empty() &&
         std::ranges::any_of(queue.remotes, is_route) &&
         std::ranges::all_of(queue.remotes, is_route_or_hub);
}

// Whether each server of a leaf cluster can serve the group when the hub lists it. A copy that is
// only for groups crosses no leaf connection.
inline bool follows_hub(const MessageSource& source, std::string_view sent,
                        const MatchResult& wanted, const QueueMatch& queue) {
  const auto is_here_or_at_hub = [&source](const Subscription* each) {
    return each->origin == 0 || each->origin == source.hub;
  };
  const auto leads_back = [&source](const Subscription* each) { return each->peer == source.peer; };
  const QueueMatch* const detour = find_queue(wanted, detour_to(queue.name));
  return is_group_of_clients(queue) && wants_subject(queue, sent) && queue.imported.empty() &&
         std::ranges::all_of(queue.remotes, is_here_or_at_hub) &&
         (detour == nullptr ||
          (detour->imported.empty() && std::ranges::all_of(detour->remotes, leads_back)));
}

// `wanted` matches the new subject. The server of a leaf cluster that runs the mappings serves
// every group that does not follow the hub's choice; none does unless `is_uniform`.
inline std::vector<std::string_view> groups_after_mapping(const MessageSource& source,
                                                          std::string_view sent,
                                                          const MatchResult& wanted,
                                                          bool is_uniform) {
  std::vector<std::string_view> listed(source.queues.begin(), source.queues.end());
  std::ranges::sort(listed);
  const bool is_in_cluster =
      source.hub_copy == HubCopy::chosen || source.hub_copy == HubCopy::other;
  std::vector<std::string_view> groups;
  for (const QueueMatch& queue : wanted.queues) {
    const bool is_listed = std::ranges::binary_search(listed, queue.name);
    const bool is_due = !is_in_cluster ? is_listed || !(wants_subject(queue, sent) ||
                                                        is_served_elsewhere(source, queue))
                        : is_uniform && follows_hub(source, sent, wanted, queue)
                            ? is_listed
                            : source.hub_copy == HubCopy::chosen;
    if (is_due) {
      groups.push_back(queue.name);
    }
  }
  return groups;
}

}  // namespace rubus
