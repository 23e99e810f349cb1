// RaftEvent: a change of role, leader or membership, for the log and the event history. Unlike
// RaftNews, it never influences a decision.
#pragma once

#include <cstdint>

#include "engine/raft/raft_types.h"

namespace rubus {

enum class RaftEventKind : std::uint8_t {
  leader_timed_out,     // peer: the silent leader
  leader_disconnected,  // peer: the leader
  candidate_after_timeout,
  candidate_after_transfer,
  voted,  // peer: the candidate
  elected_after_timeout,
  elected_after_transfer,
  elected_after_loss,
  following,  // peer: the leader
  stepped_down_for_term,
  stepped_down_for_transfer,  // peer: the transferee
  stepped_down_without_quorum,
  stepped_down_for_storage,
  stepped_down_after_removal,
  membership_changed,
  snapshot_started,    // peer: the follower
  snapshot_installed,  // peer: the leader
  group_removed,
};

struct RaftEvent {
  RaftEventKind kind = RaftEventKind::following;
  GroupId group;
  std::uint64_t term = 0;
  MemberId peer;
  std::uint64_t index = 0;  // the commit index, or that of a snapshot
  Duration silence;         // of a leader that timed out
};

}  // namespace rubus
