// OrphanedReplies: the replies that a former leader still held when it had to rebuild its stream.
// The first commit of a later term decides all of them. See ADR 187.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/memory_budget.h"
#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/held_answers.h"
#include "engine/raft/raft_group.h"

namespace rubus {

class StreamHost;

class OrphanedReplies {
 public:
  explicit OrphanedReplies(JetStreamContext& context)
      : context_(context), memory_(context.step.memory, MemoryUse::clients) {}

  // Call before the host is dropped.
  void adopt(StreamHost& host);
  // Sends the replies whose entries are committed, and refuses the publishes whose entries are
  // lost.
  void on_commit(const RaftGroup& group);
  void forget(GroupId group) { take(group); }

 private:
  struct Orphans {
    std::string account;
    std::uint64_t term = 0;  // of their entries
    HeldAnswers held;
  };

  Orphans take(GroupId group);

  JetStreamContext& context_;
  // A server leads again only after a commit of a later term, so one set for each group suffices.
  SortedMap<GroupId, Orphans> orphans_;
  MemoryCharge memory_;
};

}  // namespace rubus
