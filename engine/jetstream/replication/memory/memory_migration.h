// MemoryMigration: loads a replica of a memory stream that was written to disk below feature level
// 2. It copies the checkpoint, the messages, the later entries and the vote to a log in memory,
// then drops the log on disk. The replica is offline meanwhile and restarts from the result.
#pragma once

#include <cstdint>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/raft/raft_group.h"

namespace rubus {

class MemoryMigration {
 public:
  // The caller removes the group afterwards. `committed` is its last committed sequence.
  MemoryMigration(JetStreamContext& context, const RaftGroup& group, std::uint64_t committed);
  MemoryMigration(const MemoryMigration&) = delete;
  MemoryMigration& operator=(const MemoryMigration&) = delete;

  // Each returns false if the event is not for this migration.
  bool on(CheckpointRead& read);
  bool on(EntriesRead& read);
  bool on(const VoteDurable& durable);

  GroupId group() const { return group_; }
  bool is_done() const { return is_done_; }
  LogFound& log() { return log_; }
  EntriesFound& entries() { return entries_; }

 private:
  void request(StoreWish wanted) { context_.step.store->list.push_back(std::move(wanted)); }
  void copy_messages(std::uint64_t first);
  void copy_entries();
  void finish_incomplete();

  JetStreamContext& context_;
  const GroupId group_;
  const LogId source_;
  const std::uint64_t last_index_;
  const std::uint64_t last_sequence_;
  const ReadTicket ticket_;
  LogFound log_;
  EntriesFound entries_;
  bool is_done_ = false;
};

}  // namespace rubus
