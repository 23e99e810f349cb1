// BusyReplicas: holds a Raft group back while its stream waits for index pages. See ADR 62.
#pragma once

#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/raft/group_table.h"

namespace rubus {

class BusyReplicas {
 public:
  BusyReplicas(const StreamTable& streams, GroupTable& groups)
      : streams_(streams), groups_(groups) {}

  // The group hands the stream no further entries until it has applied its backlog.
  void pause(GroupId group);
  // The group has elected this server, whose stream cannot lead yet.
  void delay_leadership(GroupId group) { elected_.insert(group); }
  void on_leadership_lost(GroupId group) { elected_.erase(group); }
  // The stream is unloaded. What loads it again also resumes the group.
  void forget(GroupId group);

  struct Resumed {
    bool is_any = false;
    std::vector<GroupId> elected;
  };
  // Resumes the groups whose stream is no longer busy.
  Resumed resume();

 private:
  const StreamHost* host_of(GroupId group) const { return streams_.find(groups_.log_of(group)); }

  const StreamTable& streams_;
  GroupTable& groups_;
  SortedSet<GroupId> paused_;
  SortedSet<GroupId> elected_;
};

}  // namespace rubus
