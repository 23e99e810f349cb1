// Leader: exists while this member leads one term. It takes proposals, advances the commit index,
// changes the membership and transfers leadership (thesis 3.6.2, 3.10, 4, 6.2).
#pragma once

#include "engine/raft/flush_pacer.h"
#include "engine/raft/memory_commit.h"
#include "engine/raft/read_index.h"
#include "engine/raft/replicator.h"

namespace rubus {

enum class MembershipStep : std::uint8_t { add_learner, promote, remove };
enum class ChangeVerdict : std::uint8_t {
  accepted,
  not_leading,     // or not ready yet
  change_is_open,  // the previous change is not committed
  pointless,       // already in effect, or impossible
  not_caught_up,   // the learner would delay commits
};

class Leader {
 public:
  Leader(RaftState& state, bool is_after_loss);

  std::uint64_t propose(std::string_view text, Slice body, std::uint64_t sequence, bool is_urgent);
  std::uint64_t uncommitted_bytes() const { return older_bytes_ + newer_bytes_; }
  ChangeVerdict change(MembershipStep step, MemberId member);
  // Without a membership, the entry changes nothing.
  void append_own_entry(const Membership* membership);
  void request_heartbeat() { wants_heartbeat_ = true; }

  // `preferred`, or else the most current voter, if possible one that is not stopping. 0: none is
  // reachable.
  MemberId find_transferee(MemberId preferred) const;
  bool start_transfer(MemberId preferred);
  MemberId transferee() const { return transferee_; }
  // Before stepping down: tells a follower to campaign without waiting for its timeout.
  void name_successor();

  void on_message(MemberId from, const RaftBody& body);
  // Both return false if this member must step down.
  bool on_time();
  bool finish_step();
  void postpone_quorum_check(Instant to) { quorum_check_at_ = std::max(quorum_check_at_, to); }
  Instant due_at() const;
  bool is_idle() const;
  Instant release_at() const { return pacer_.release_at(); }

  Replicator replicator;
  ReadIndex reads;
  MemoryCommit memory;
  const bool has_declared_loss;

 private:
  void await_transferee(std::uint32_t timeouts);
  void update_members();
  Instant hurry_at() const;
  void hurry();
  void advance_commit();
  bool check_quorum();

  RaftState& state_;
  RaftContext& context_ = state_.context;
  RaftLog& log_ = state_.log;
  const std::uint64_t first_index_ = log_.last_index() + 1;  // of this term
  FlushPacer pacer_{context_, log_};
  Instant quorum_check_at_ = Instant::never();
  MemberId transferee_;  // while it is set, nothing is proposed
  Instant transfer_deadline_;
  std::uint32_t transfer_timeouts_left_ = 0;  // after that deadline
  bool is_transferee_told_ = false;
  bool wants_heartbeat_ = false;
  Instant heartbeat_at_;
  // Uncommitted bytes, tracked for two ranges instead of for each entry: up to and after `split_`.
  std::uint64_t older_bytes_ = 0;
  std::uint64_t newer_bytes_ = 0;
  std::uint64_t split_ = log_.last_index();
};

}  // namespace rubus
