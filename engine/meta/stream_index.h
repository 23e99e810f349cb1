// StreamIndex: lookups derived from the stream assignments, so that creating or describing one
// stream does not visit all others. It is not stored.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/raft/raft_types.h"

namespace rubus {

struct CatalogueStream;

// Counts of the streams that are assigned to one server.
struct MemberLoad {
  std::int64_t streams = 0;
  std::int64_t replicated = 0;
  std::int64_t led = 0;  // as their first member
};

class StreamIndex {
 public:
  void add(GroupId group, const CatalogueStream& stream) { update(group, stream, 1); }
  void remove(GroupId group, const CatalogueStream& stream) { update(group, stream, -1); }

  MemberLoad load(MemberId member) const;
  std::vector<GroupId> mirrors_of(std::string_view account, std::string_view stream) const;
  // Includes every stream of the account with a subject that overlaps one of the patterns.
  SortedSet<GroupId> overlap_candidates(std::string_view account,
                                        std::span<const std::string> patterns) const;

 private:
  using Entries = SortedSet<std::pair<std::string, GroupId>>;

  void update(GroupId group, const CatalogueStream& stream, std::int64_t delta);

  SortedMap<MemberId, MemberLoad> loads_;
  Entries mirrors_;   // by account and origin
  Entries prefixes_;  // by account and the tokens of a subject before its first wildcard
};

}  // namespace rubus
