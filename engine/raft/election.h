// Election: the election timer, this member's campaign, and its answers to other candidates
// (thesis 3.4, 3.6.1, 4.2.3, 9.6). RaftGroup changes the term and the role.
#pragma once

#include "engine/raft/raft_state.h"

namespace rubus {

enum class RaftRole : std::uint8_t { follower, trial, candidate, leader };

class Election {
 public:
  enum class Result : std::uint8_t { open, won, won_after_loss, lost };

  explicit Election(RaftState& state) : state_(state), timer_start_(state.context.now) { cancel(); }

  void reset_timer() { timer_start_ = std::max(timer_start_, state_.context.now); }
  Instant timer_start() const { return timer_start_; }
  Instant timeout_at() const;  // never, if this member may not campaign
  void on_leader_contact();
  // Schedules pre-votes before the timeout (engine/decisions/0073-early-pre-vote.md).
  void on_leader_disconnected(MemberId leader);
  bool is_leader_disconnected() const { return disconnected_at_ != Instant::never(); }
  bool has_recent_contact() const {
    return !is_leader_disconnected() &&
           state_.context.now < timer_start_ + state_.context.settings.election_timeout;
  }
  void expire_if_sole_voter() { timeout_ = state_.is_sole_voter() ? Duration() : timeout_; }
  void go_first();
  void on_new_term();
  bool may_campaign() const;

  // Ends this member's campaign, drops an unsent vote, and draws a new timeout.
  void cancel();
  void start_pre_vote();
  // The caller has entered a new term.
  void become_candidate(bool is_transfer);
  Result count(MemberId voter, const VoteReply& reply);
  // Call before a campaign is given up: tells the application whose votes it lacked for a loss.
  void report_awaited_voters() const;
  void excuse(MemberId voter) { excused_.insert(voter); }
  RaftRole role() const { return role_; }
  bool is_transfer() const { return is_transfer_; }

  void answer(MemberId candidate, std::uint64_t term, const VoteRequest& request);
  // Sends what waited for the vote to become durable.
  Result finish_step();

 private:
  void draw_timeout();
  void time_vote_write();
  void delay_early_pre_vote();
  void request_votes();
  std::size_t count_voters(const SortedSet<MemberId>& ballots) const;

  RaftState& state_;
  Instant timer_start_;  // the last leader contact, granted vote or campaign
  Duration timeout_;
  Instant saving_since_ = Instant::never();  // the term or vote is not durable
  Instant others_saved_at_;                  // the timeout starts no earlier
  // Both are "never" unless the connection to this term's leader closed after the last contact.
  Instant disconnected_at_ = Instant::never();
  Instant early_pre_vote_at_ = Instant::never();
  RaftRole role_ = RaftRole::follower;  // a leader stays a candidate here
  SortedSet<MemberId> granted_;         // empty until the requests have been sent
  SortedSet<MemberId> denied_;
  SortedSet<MemberId> stale_;    // of those that granted
  SortedSet<MemberId> excused_;  // removed from the cluster, so that a loss needs no vote of theirs
  bool is_transfer_ = false;
  bool goes_first_ = false;
  MemberId unsent_vote_;  // the candidate that gets a reply once the vote is durable
};

}  // namespace rubus
