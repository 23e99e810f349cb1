// HungLeaders: transfers the groups that this server leads while only its own disk hangs.
//
// Followers commit at most one batch ahead of their leader's disk, and the leader goes on sending
// heartbeats, so no election would end the stall. If all disks hang, the leader trails no quorum.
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
  struct Trailing {
    std::uint64_t durable = 0;
    std::uint32_t checks = 0;  // in a row, at that index; a pause of the process counts as one
  };

  JetStreamContext& context_;
  LeaderTransfers& transfers_;
  SortedMap<GroupId, Trailing> trailing_;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
  Instant check_at_;
};

}  // namespace rubus
