// ClusterSpace: tracks which nodes have a full disk, and picks the streams that a full node should
// stop leading.
//
// A full node repeats an empty `disk_full` frame to its peers. A report expires unless it is
// repeated, so a lost frame or a restart cannot leave a wrong state behind.
#pragma once

#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/links/member_links.h"
#include "engine/raft/raft_types.h"

namespace rubus {

class ClusterSpace {
 public:
  ClusterSpace(JetStreamContext& context, GroupTable& groups, MemberLinks& links)
      : context_(context), groups_(groups), links_(links) {}

  // Called periodically and when the state of the local disk changes.
  void update();
  void on_report(MemberId from, bool is_full);
  // Groups that this node leads with a full disk, each with an up-to-date follower that has space.
  std::vector<std::pair<GroupId, MemberId>> transfers() const;

 private:
  void report();
  void inform_groups();

  JetStreamContext& context_;
  GroupTable& groups_;
  MemberLinks& links_;
  SortedMap<MemberId, Instant> full_until_;  // peers, with the expiry of their last report
  bool was_full_ = false;                    // at this node's last report
};

}  // namespace rubus
