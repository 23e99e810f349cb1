// Whether a stream can never elect a leader again, because half or more of its replicas were on
// stores that have been wiped, quarantined or removed.
#pragma once

#include <algorithm>
#include <vector>

#include "engine/meta/catalogue.h"

namespace rubus {

// One of two replicas of a file stream is left and still assigned. It goes on alone (ADR 163).
inline bool has_pair_survivor(const Catalogue& metadata, const CatalogueStream& stream,
                              const std::vector<MemberId>& members) {
  const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
  return metadata.feature_level() >= feature::pair_survivors && members.size() == 2 &&
         stream.config.storage == StorageKind::file &&
         is_known(members[0]) != is_known(members[1]) &&
         std::ranges::count(stream.members, members[is_known(members[0]) ? 0 : 1]) > 0;
}

// With `present`, removed servers count only if they are among those.
inline bool has_lost_quorum(const Catalogue& metadata, GroupId group, const CatalogueStream& stream,
                            const std::vector<MemberId>* present = nullptr) {
  const auto lacks_majority = [](const std::vector<MemberId>& members, const auto& is_left) {
    return 2 * static_cast<std::size_t>(std::ranges::count_if(members, is_left)) <= members.size();
  };
  const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
  // A move needs a majority of the previous members. A removed server stays until it has ended.
  const auto can_hand_over = [&](MemberId member) {
    return is_known(member) || (metadata.is_dismissed(member, {}) &&
                                (present == nullptr || std::ranges::count(*present, member) > 0));
  };
  const StreamMove* const move = metadata.find_move(group);
  if (has_pair_survivor(metadata, stream, move != nullptr ? move->members : stream.members)) {
    return false;
  }
  return move != nullptr ? lacks_majority(move->members, can_hand_over)
                         : lacks_majority(stream.members, is_known);
}

// A memory stream starts again from any replica that is left.
inline bool is_stream_lost(const Catalogue& metadata, GroupId group, const CatalogueStream& stream,
                           const std::vector<MemberId>* present = nullptr) {
  const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
  return stream.config.storage == StorageKind::file
             ? has_lost_quorum(metadata, group, stream, present)
             : std::ranges::none_of(stream.members, is_known);
}

}  // namespace rubus
