// MemberRemoval: chooses the next member that a stream's leader removes. See ADR 161.
//
// A membership is in force once it is written, so a removal that leaves no working majority stops
// the stream and cannot be undone. A server with a hung disk still answers heartbeats, and has the
// whole log of an idle stream. The members that stay therefore have to sync a new entry first.
#pragma once

#include <optional>
#include <vector>

#include "engine/raft/raft_group.h"

namespace rubus {

class MemberRemoval {
 public:
  struct Choice {
    MemberId member;
    MemberId successor = {};  // stays, and can take over if `member` is the leader
  };

  // `group` is leading, all of `kept` are voters, and it has another member. Nothing: ask again.
  std::optional<Choice> choose(RaftGroup& group, const std::vector<MemberId>& kept);
  // After a removal or a new assignment.
  void reset() { probe_ = {}; }

 private:
  LogPosition probe_;
};

}  // namespace rubus
