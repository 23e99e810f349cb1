// Whether no server can answer for a stream, so that the meta leader has to.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

// An error if none of the stream's servers is connected. During a move others may still lead it.
inline std::optional<ApiError> check_online(const MetaGroup& metadata, GroupId group) {
  const CatalogueStream* const stream = metadata.latest().find(group);
  const std::vector<MemberId> present = metadata.present();
  if (stream == nullptr || metadata.latest().find_move(group) != nullptr ||
      std::ranges::find_first_of(stream->members, present) != stream->members.end()) {
    return std::nullopt;
  }
  return ApiErrorKind{500, 10118, "stream is offline"};
}

}  // namespace rubus
