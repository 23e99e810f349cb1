// RaftState: what a member has in every role: its term, its vote and its log. The role classes
// work on it and send their messages through it.
#pragma once

#include <optional>

#include "engine/base/random.h"
#include "engine/raft/hold_marker.h"
#include "engine/raft/raft_log.h"
#include "engine/seam/memory_log_id.h"

namespace rubus {

// What a marked member keeps in memory while its store is closed, so that it does not become stale.
struct HeldEntries {
  LogId log;
  std::uint64_t term = 0;
  std::uint64_t durable = 0;
  std::vector<RaftEntry> entries;  // those after `durable`
};

class RaftState {
 public:
  RaftState(RaftContext& shared, GroupId group, LogId log_id);

  void restore(const SaveVote& found);
  void begin();
  // These three request a write; is_vote_durable() tells when it has completed.
  void set_vote(std::uint64_t term, MemberId vote);
  void set_whole(bool is_whole);
  void mark_repaired();
  void on(const VoteDurable& durable);
  // Sets or clears the marker as needed.
  void update_marker();
  bool may_report_held() const { return marker.allows_holding() && log.caches_unflushed(); }
  // Nothing, if this member has no marker or cannot vouch for what it reported.
  std::optional<HeldEntries> held_entries() const;
  void restore(HeldEntries held);

  std::uint64_t term() const { return term_; }
  MemberId vote() const { return vote_; }
  bool is_vote_durable() const { return saved_ == std::pair(term_, vote_); }
  bool is_whole() const { return is_whole_; }
  bool needs_repair() const { return !is_whole_ || marker.is_stale(); }
  bool is_voter() const { return log.membership().is_voter(context.self); }
  bool is_sole_voter() const { return log.membership().voters.size() == 1 && is_voter(); }
  bool can_store_messages() const {
    return context.space_left == SpaceLeft::for_replication || is_replicated_memory_log(log.id());
  }
  bool has_quorum_with_space() const;

  void send(MemberId to, RaftBody body) { send(to, term_, std::move(body)); }
  void send(MemberId to, std::uint64_t term, RaftBody body) {
    context.letters.push_back({id, to, {term, std::move(body)}});
  }
  RaftEvent& report(RaftEventKind kind, MemberId peer = {}) {
    return context.events.emplace_back(RaftEvent{kind, id, term_, peer, log.committed(), {}});
  }

  RaftContext& context;
  const GroupId id;
  RaftLog log;
  HoldMarker marker;
  RandomStream random;

 private:
  void save();

  std::uint64_t term_ = 0;
  MemberId vote_;                             // set at most once in a term
  std::pair<std::uint64_t, MemberId> saved_;  // the durable term and vote
  // False while this member may lack entries that it once acknowledged. It then grants no vote,
  // starts no election, and does not count for a commit.
  bool is_whole_ = true;
};

}  // namespace rubus
