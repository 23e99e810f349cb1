// Whether a stream can never elect a leader again, because half or more of its replicas were on
// stores that have been wiped, quarantined or removed.
#pragma once

#include <algorithm>
#include <vector>

#include "engine/meta/catalogue.h"

namespace rubus {

inline bool has_lost_quorum(const Catalogue& metadata, GroupId group,
                            const CatalogueStream& stream) {
  const auto lacks_majority = [](const std::vector<MemberId>& members, const auto& is_left) {
    return 2 * static_cast<std::size_t>(std::ranges::count_if(members, is_left)) <= members.size();
  };
  const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
  // A move needs a majority of the previous members. A removed server stays until it has ended.
  const auto can_hand_over = [&](MemberId member) {
    return is_known(member) || metadata.is_dismissed(member, {});
  };
  const StreamMove* const move = metadata.find_move(group);
  return move != nullptr ? lacks_majority(move->members, can_hand_over)
                         : lacks_majority(stream.members, is_known);
}

}  // namespace rubus
