// How much of the cluster metadata one step applies and saves. See ADR 152.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "engine/meta/catalogue.h"
#include "engine/meta/shared_log.h"
#include "engine/raft/group_table.h"
#include "engine/seam/options.h"

namespace rubus {

inline constexpr std::uint64_t work_per_metadata_command = 2000;

// Call at the start of each step. A server that is behind applies a few commands in each.
inline void renew_metadata_allowance(GroupTable& groups, const Options& options) {
  const std::uint64_t allowance = 1 + options.work_per_step / work_per_metadata_command;
  if (const RaftGroup* const group = groups.find(catalogue_group);
      group != nullptr && group->applicable() != allowance) {
    groups.use(catalogue_group)->allow_applying(allowance);
  }
}

// A checkpoint writes the streams that have changed since the last one, and all unfinished moves.
inline bool is_metadata_checkpoint_due(const RaftGroup& group, const Catalogue& catalogue,
                                       const Options& options) {
  constexpr std::size_t moves_max = 4;
  const std::uint64_t entries_max = 8 + options.work_per_step / 48;
  return std::min(group.applied(), group.commit()) >= group.checkpoint().at.index + entries_max &&
         catalogue.move_count() <= moves_max;
}

}  // namespace rubus
