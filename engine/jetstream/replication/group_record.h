// GroupRecord: what Replication remembers about one Raft group.
//
// A record is made on first use, and erased when it is empty or this server leaves the group.
// Without a local group it holds nothing but replies. Replication::check_records() asserts the
// invariants.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/jetstream/api/stream_assignment.h"

namespace rubus {

struct GroupRecord {
  // Due from whichever server leads the stream once it matches its assignment.
  std::vector<AssignmentReply> replies;
  // The MetadataBarrier to pass before the leader changes the stream's configuration.
  std::uint64_t barrier = 0;
  // The read of the checkpoint from which the stream is rebuilt, or 0. Until it completes there is
  // no StreamHost, and no entry is applied.
  ReadTicket reload;
  // The stream has taken up this server's leadership. Implies that it is the Raft leader.
  bool is_leading = false;
  bool is_unsettled = false;   // the stream or its members may differ from the assignment
  bool is_unassigned = false;  // kept here until the group has removed this server

  // While one of these is set, the group is visited in every round.
  bool is_elected = false;  // but its stream cannot lead yet
  bool is_paused = false;   // until its stream has applied its backlog; see ADR 62
  bool wants_checkpoint = false;

  bool is_waiting() const { return is_elected || is_paused || wants_checkpoint; }
  bool needs_group() const {
    return is_waiting() || is_leading || is_unsettled || is_unassigned || reload != ReadTicket();
  }
};

}  // namespace rubus
