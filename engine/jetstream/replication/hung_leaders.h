// HungLeaders: transfers the groups that this server leads while only its own disk hangs.
//
// Reads, commits and followers that catch up all wait for the leader's disk. The leader goes on
// sending heartbeats, so no election would end the stall. If all disks hang, no follower syncs its
// probe.
#pragma once

#include <cstdint>

#include "engine/base/sorted.h"
#include "engine/jetstream/replication/leader_transfers.h"

namespace rubus {

class HungLeaders {
 public:
  HungLeaders(JetStreamContext& context, LeaderTransfers& transfers)
      : context_(context), transfers_(transfers) {}

  // Call periodically.
  void update();

 private:
  void transfer(const RaftGroup& group, std::uint64_t probe);

  JetStreamContext& context_;
  LeaderTransfers& transfers_;
  Instant begin_at_ = Instant::never();
  SortedMap<GroupId, LogPosition> probes_;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
  std::size_t turns_ = 0;  // spreads the groups over the followers
};

}  // namespace rubus
