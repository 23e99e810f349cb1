// Replicator: tracks the progress of a leader's followers, and sends them entries and snapshots
// (thesis 3.5, 5, 10.2).
#pragma once

#include <span>

#include "engine/raft/follower_progress.h"
#include "engine/raft/raft_state.h"

namespace rubus {

// Counted for each entry besides its bytes, so that many empty entries are bounded too.
inline constexpr std::uint64_t raft_entry_overhead = 32;

struct ReplicationMode {
  // Which voters are told that messages are not urgent. `spare`: those that a quorum does not need.
  enum class Lazy : std::uint8_t { none, spare, all };

  std::uint64_t released = 0;  // followers that have everything up to here wait
  Lazy lazy = Lazy::none;
  bool wants_held = false;
};

class Replicator {
 public:
  explicit Replicator(RaftState& state) : state_(state) {}

  // Call after a membership entry has been appended.
  void update_members();
  void on(MemberId from, const AppendReply& reply);
  void on(MemberId from, const BeatReply& reply, std::uint64_t current_round);
  void on(MemberId from, const SnapshotReply& reply);
  void on(EntriesRead& read);
  void send_snapshot(MemberId to, LogPosition at, std::uint64_t offset, Slice bytes, bool is_last);
  // Sends each follower what its window allows, and then the heartbeat, if there is one.
  void replicate(const ReplicationMode& mode, const Beat* heartbeat);
  bool has_lazy_follower() const;
  void hurry_lazy_followers();
  // Followers that were to flush up to `index` at once, and have not, become the lazy ones.
  void demote_overdue(std::uint64_t index);
  void retry_unanswered();
  Instant retry_at() const;

  std::span<const FollowerProgress> followers() const { return followers_; }
  // Null: it is not a member.
  FollowerProgress* find(MemberId member);
  // The highest value of a field that a quorum has reached; `own` is the leader's.
  std::uint64_t quorum_of(std::uint64_t own, std::uint64_t FollowerProgress::*field) const;

 private:
  void on_rejected(FollowerProgress& from, const AppendReply& reply);
  bool send_from_cache(FollowerProgress& to);
  void send(FollowerProgress& to, std::vector<RaftEntry> entries);
  void retry(FollowerProgress& to);
  void send_empty(const FollowerProgress& to);
  bool can_commit_promptly(const FollowerProgress& follower) const;
  bool may_flush_lazily(const FollowerProgress& follower) const;
  void begin_snapshot(FollowerProgress& to);

  RaftState& state_;
  RaftContext& context_ = state_.context;
  RaftLog& log_ = state_.log;
  ReplicationMode mode_;
  std::vector<FollowerProgress> followers_;  // every other member, sorted by id
};

}  // namespace rubus
