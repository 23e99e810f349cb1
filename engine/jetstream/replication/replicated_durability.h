// ReplicatedDurability: switches a stream's group to commits from memory, and tells the operator
// when such a stream waits for a server or may have lost messages. See ADR 75.
#pragma once

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/meta/catalogue.h"
#include "engine/raft/group_table.h"

namespace rubus {

class StreamHost;

class ReplicatedDurability {
 public:
  ReplicatedDurability(JetStreamContext& context, GroupTable& groups);

  // On the leader, after the stream has been brought in line with its assignment.
  void on_assignment_applied(GroupId id, StreamHost* host);
  // When the leader that declared the loss begins to serve.
  void announce_loss(StreamHost& host);
  void on(const VoterAwaited& news, const Catalogue& catalogue);

 private:
  JetStreamContext& context_;
  GroupTable& groups_;
  Instant next_warning_at_;
};

}  // namespace rubus
