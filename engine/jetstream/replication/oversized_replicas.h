// OversizedReplicas: the Raft groups whose stream does not fit this server's memory. See ADR 83.
//
// Such a replica votes and follows its log, so that a purge reaches it. It leads only while no
// other replica can serve the stream. It saves no checkpoint, so its entries keep their segments.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/raft/group_table.h"

namespace rubus {

class OversizedReplicas {
 public:
  OversizedReplicas(JetStreamContext& context, const StreamTable& streams, const GroupTable& groups)
      : context_(context), streams_(streams), groups_(groups) {}

  // The groups that this server should hand over, each with a follower that can serve it.
  std::vector<std::pair<GroupId, MemberId>> transfers() const;
  // Call when the journal has grown by a segment. Returns the groups that this server has to leave,
  // because their entries keep too much of the disk.
  std::vector<GroupId> on_journal_grown();

 private:
  struct Followed {
    std::uint64_t last_index = 0;
    std::uint64_t segments = 0;
  };

  JetStreamContext& context_;
  const StreamTable& streams_;
  const GroupTable& groups_;
  SortedMap<LogId, Followed> followed_;
};

}  // namespace rubus
