// Which Raft group a stored log belongs to.
#pragma once

#include <algorithm>

#include "engine/meta/shared_log.h"
#include "engine/raft/membership.h"
#include "engine/seam/store.h"

namespace rubus {

// Its vote holds the cluster's identity. No stream has this group: entry 2 of the metadata log is
// the first leader's empty entry.
inline constexpr LogId cluster_identity_log = log_of(GroupId{2});

// 0: a standalone log, or an adopted one that has lost its checkpoint.
inline GroupId stored_group(const LogFound& found) {
  if (is_shared(found.log)) {
    return group_of(found.log);
  }
  const auto state =
      std::find_if(found.parts.begin(), found.parts.end(),
                   [](const CheckpointPart& part) { return part.key == raft_state_key; });
  if (state == found.parts.end()) {
    return {};
  }
  PackReader reader(state->bytes);  // see RaftGroup::write_state
  reader.number();
  return read_membership(reader).has_value() ? GroupId{reader.number()} : GroupId();
}

inline bool belongs_to_cluster(const LogFound& found) {
  return found.vote.term != 0 || stored_group(found) != GroupId();
}

}  // namespace rubus
