// Names of logs that several nodes keep together.
//
// A group is called by the place of the catalogue's entry that made it, so no two ever share a
// name; the catalogue's own group is the first. The log of a group on a node has a name far above
// those of streams that it kept alone before it joined a cluster. A node that gave a stream up and
// gets it back keeps another log: the store never calls two alike.
#pragma once

#include <cstdint>

#include "engine/raft/raft_types.h"
#include "engine/seam/memory_log_id.h"
#include "engine/seam/store.h"

namespace rubus {

inline constexpr GroupId catalogue_group{1};
inline constexpr std::uint64_t shared_logs = std::uint64_t{1} << 40U;
inline constexpr std::uint64_t later_logs = std::uint64_t{1} << 60U;  // alone again
// How often a node may get a stream back.
inline constexpr std::uint64_t returns_max = memory_log_bit / shared_logs - 2;

// Of a checkpoint: the part that is the group's own (RaftGroup::write_state).
inline constexpr std::uint64_t raft_state_key = ~std::uint64_t{0};

constexpr bool is_shared(LogId log) { return log.value > shared_logs && log.value < later_logs; }
constexpr LogId log_of(GroupId group, std::uint64_t returns = 0) {
  return {shared_logs * (returns + 1) + group.value};
}
constexpr GroupId group_of(LogId log) { return {log.value % shared_logs}; }

}  // namespace rubus
