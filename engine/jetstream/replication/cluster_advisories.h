// Advisories about servers and quorums.
#pragma once

#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamTable;

// In the system account.
void advise_meta_leader_elected(JetStreamContext& context);
void advise_server_removed(JetStreamContext& context);
void advise_out_of_storage(JetStreamContext& context);
void advise_api_queue_full(JetStreamContext& context, std::uint64_t dropped);

// Announces, once, each local stream that stays without a leader.
class QuorumWatch {
 public:
  QuorumWatch(JetStreamContext& context, const StreamTable& streams)
      : context_(context), streams_(streams) {}

  void on_leader_changed(GroupId group, MemberId leader);
  // Called periodically.
  void update();

 private:
  void advise_quorum_lost(GroupId id);

  JetStreamContext& context_;
  const StreamTable& streams_;
  SortedMap<GroupId, Instant> leaderless_since_;
};

}  // namespace rubus
