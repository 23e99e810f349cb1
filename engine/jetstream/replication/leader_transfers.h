// LeaderTransfers: hands the leadership of groups to other servers. A stream first withdraws its
// subscriptions and stores the messages that are still on their way, so that none is lost.
#pragma once

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/raft/group_table.h"

namespace rubus {

class StreamHost;
class StreamTable;

class LeaderTransfers {
 public:
  LeaderTransfers(JetStreamContext& context, StreamTable& streams, GroupTable& groups)
      : context_(context), streams_(streams), groups_(groups) {}

  // Without `to`, the most current follower takes over. Returns false if no follower can.
  bool start(GroupId group, MemberId to);
  // Returns false if no transfer is left to wait for.
  bool start_all();
  void transfer_due();
  // Advertises the subscriptions again where the transferee did not take over in time.
  void resume_failed();
  void forget(GroupId group);
  Instant wake_at() const;

 private:
  struct Transfer {
    MemberId to;
    Instant at;
  };

  StreamHost* host_of(GroupId group) const;

  JetStreamContext& context_;
  StreamTable& streams_;
  GroupTable& groups_;
  SortedMap<GroupId, Transfer> scheduled_;
  SortedSet<GroupId> withdrawn_;
};

}  // namespace rubus
