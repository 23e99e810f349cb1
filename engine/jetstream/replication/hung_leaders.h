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
  struct Suspect {
    std::uint64_t durable = 0;
    std::uint32_t checks = 0;  // in a row, at that index; a pause of the process counts as one
    LogPosition probe;
  };

  bool stays_hung() const { return hung_checks_ >= 2; }
  void find_suspects();
  void transfer(const RaftGroup& group, std::uint64_t probe);

  JetStreamContext& context_;
  LeaderTransfers& transfers_;
  SortedMap<GroupId, Suspect> suspects_;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
  Instant check_at_;
  std::uint64_t hung_checks_ = 0;  // without a break
  std::size_t turns_ = 0;          // spreads the groups over the followers
};

}  // namespace rubus
