// ReplicaStatus: what a server reports about its replica of a memory stream that has no leader,
// and the decisions that follow from the reports of all servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/raft/raft_group.h"

namespace rubus {

struct ReplicaStatus {
  MemberId member;
  std::uint64_t term = 0;  // 0: the server has no replica
  MemberId vote;           // 0 until the vote is on disk
  LogPosition last;
  bool is_whole = false;
  bool is_leader = false;
  std::vector<MemberId> voters;
};

// `group` may be null.
ReplicaStatus replica_status(MemberId member, const RaftGroup* group);
std::string encode_replica_status(const ReplicaStatus& status);
std::optional<ReplicaStatus> decode_replica_status(MemberId from, std::string_view bytes);

// The first of the replicas with the most current log. Null if the group has a leader or can elect
// one.
const ReplicaStatus* choose_survivor(const std::vector<ReplicaStatus>& all);

}  // namespace rubus
