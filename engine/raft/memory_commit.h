// MemoryCommit: decides when a leader may commit entries that a quorum plus one hold only in memory
// (engine/decisions/0075-replicated-durability.md).
#pragma once

#include <vector>

#include "engine/raft/replicator.h"

namespace rubus {

class MemoryCommit {
 public:
  MemoryCommit(RaftState& state, const Replicator& replicator)
      : state_(state), replicator_(replicator) {}

  void set_enabled(bool is_enabled);
  // Call after an entry that needs a quorum's disks has been appended.
  void require_disks() { needs_disks_until_ = state_.log.last_index(); }
  // Waits for disks for a while.
  void suspend();
  // Entries are flushed at once until a quorum plus one has `index`.
  void on_overdue(std::uint64_t index) { overdue_ = index; }
  // A quorum has `on_disks` durable. Returns the highest index that is replicated well enough.
  std::uint64_t update(std::uint64_t on_disks, bool is_transferring);

  std::uint64_t on_disks() const { return on_disks_; }
  bool is_ahead_of_disks() const { return in_memory_ > on_disks_; }
  // Whether replicas should set their markers and report what they hold.
  bool wants_held() const { return wants_held_; }
  // Whether nobody needs to flush new messages at once.
  bool is_lazy() const { return is_lazy_; }

 private:
  // Entries up to `index` were committed from memory, none of them before `since`.
  struct Unflushed {
    std::uint64_t index = 0;
    Instant since;
  };

  bool has_enough_replicas() const;
  bool is_flush_overdue() const;
  void allow(std::uint64_t index);

  RaftState& state_;
  const Replicator& replicator_;
  std::uint64_t enabled_at_ = 0;  // the last index at that time; 0: disabled
  std::uint64_t needs_disks_until_ = 0;
  std::uint64_t on_disks_ = 0;   // the highest index that a quorum was known to have durable
  std::uint64_t in_memory_ = 0;  // the highest index that update() has allowed to commit
  std::uint64_t overdue_ = 0;
  std::vector<Unflushed> unflushed_;  // oldest first; none is on a quorum's disks
  Instant suspended_until_;
  bool wants_held_ = false;
  bool is_lazy_ = false;
};

}  // namespace rubus
