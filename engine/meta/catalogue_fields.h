// The encodings that the catalogue's log entries and its checkpoints share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "engine/base/packed.h"
#include "engine/meta/feature_level.h"
#include "engine/raft/membership.h"

namespace rubus {

inline FeatureLevel read_feature_level(PackReader& reader) {
  const std::uint64_t level = reader.number();
  if (level == 0 || level > std::numeric_limits<FeatureLevel>::max()) {
    reader.fail();
  }
  return static_cast<FeatureLevel>(level);
}

// The store keeps it in the term of a vote.
inline std::uint64_t read_cluster_origin(PackReader& reader) {
  constexpr std::uint64_t end = std::uint64_t{1} << 56U;
  const std::uint64_t origin = reader.number();
  if (origin < 2 || origin >= end) {
    reader.fail();
  }
  return origin;
}

inline void write_members(PackWriter& writer, const std::vector<MemberId>& members) {
  writer.number(members.size());
  for (const MemberId member : members) {
    writer.number(member.value);
  }
}

// Empty unless the members are a valid set of voters.
inline std::vector<MemberId> read_members(PackReader& reader) {
  Membership members;
  std::vector<MemberId> in_order;
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    in_order.push_back({reader.number()});
  }
  members.voters = in_order;
  std::sort(members.voters.begin(), members.voters.end());
  return is_sound(members) ? in_order : std::vector<MemberId>();
}

// Writes nothing without tags, which earlier releases could not read.
inline void write_tags(PackWriter& writer, const std::vector<std::string>& tags) {
  for (const std::string& tag : tags) {
    writer.text(tag);
  }
}

}  // namespace rubus
