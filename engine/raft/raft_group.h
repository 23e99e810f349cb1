// RaftGroup: one member's half of one group: who leads, what the log is, what of it is certain.
//
// Values in, values out. Each call may use RaftContext; what follows from the calls of a step is
// said by finish_step(): letters to other members, wishes to the store, news for the application.
// No payload is ever read.
//
// What is promised rests on the disk first, in here and nowhere else: a vote and an answer to the
// leader leave when the store has said that they are durable; a leader counts itself by its own
// disk, but sends while it writes (10.2.1).
//
// Whoever speaks may be wrong or hostile: no message breaks an ensure. Chart of the roles:
//
//   follower ──nobody leads──▶ trial ──a quorum would──▶ candidate ──a quorum does──▶ leader
//      ▲                         │                          │                           │
//      └──────── a leader, a later term, no quorum for one election timeout ────────────┘
//
// Source: Ongaro's thesis, by section in README.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/raft/follower_progress.h"
#include "engine/raft/log_tail.h"
#include "engine/raft/membership.h"
#include "engine/raft/raft_context.h"
#include "engine/raft/raft_message.h"
#include "engine/seam/memory_log_id.h"

namespace rubus {

enum class RaftRole : std::uint8_t { follower, trial, candidate, leader };

enum class MembershipStep : std::uint8_t { add_learner, promote, remove };
enum class ChangeVerdict : std::uint8_t {
  accepted,
  not_leading,     // or not ready yet
  change_is_open,  // the one before is not committed
  pointless,       // it is so already, or cannot be
  not_caught_up,   // a learner that would hold up the others
};

class RaftGroup {
 public:
  RaftGroup(RaftContext& context, GroupId id, LogId log);

  // ---- start (raft_group.cc) --------------------------------------------------------------------
  // What the store found, then its entries. `state` is what write_state() wrote for the checkpoint.
  // False: the bytes are wrong.
  bool restore(const LogFound& found, std::string_view state);
  bool restore(const StoredEntry& entry);
  // After what was found, if anything was.
  void begin();
  // After begin(), if nothing was found and the group is new: each of its first members does the
  // same. Harmless to repeat.
  void found(const Membership& membership);
  // After begin(), if others have the group already. This member may have belonged to it before,
  // and does not know what it promised then: it lends no vote until it has what they have.
  void join();
  // Of the first members this one is to lead at first, so that nobody need wait for an election.
  void go_first() {
    goes_first_ = true;
    quiet_since_ = context_.now;
    be_patient();
  }

  // ---- events; after those of a step finish_step() ----------------------------------------------
  void on_message(MemberId from, RaftMessage& message);
  void on_time();
  void on(const EntriesDurable& durable);
  void on(const VoteDurable& durable);
  void on(EntriesRead& read);
  // The disk has failed: this member leads no more and promises nothing again.
  void on_store_failed();
  void finish_step();
  Instant wake_at() const;
  // When on_time() has something to do; may lie in the past.
  Instant due_at() const;

  // ---- wishes of the application ----------------------------------------------------------------
  // Leads, has told the application so, and is not about to hand over.
  bool is_leading() const { return is_ready() && heir_.value == 0; }
  // Also has room for more: what others ask for is refused otherwise.
  bool may_propose() const;
  // Index of the entry; is_leading() was true. The application acts on it at once and speaks of it
  // when CommitAdvanced has come that far. An entry does not begin with a byte 0.
  std::uint64_t propose(std::string_view text, Slice body, std::uint64_t sequence, bool is_urgent);
  ChangeVerdict change(MembershipStep step, MemberId member);
  // To the one that is furthest, if `to` is nobody. False: there is nobody.
  bool hand_over(MemberId to);
  // Whether hand_over() would find somebody.
  bool has_heir(MemberId to) const { return find_heir(to) != nullptr; }
  bool is_handing_over() const { return heir_.value != 0; }
  // For a group that cannot elect a leader because too many members lost their logs. Votes even if
  // this log is not whole. Returns false if the term is past or already has a vote.
  bool vote_by_decision(std::uint64_t term, MemberId candidate);
  // Every member must have voted for this one in its term, and none may have a more current log.
  void lead_by_decision(const Membership& members);
  // Answered by ReadAnswered.
  void read(ReadTicket ticket);
  // The application is about to return to an older state by itself; apply_from() follows.
  void pause_applying() {
    is_undone_ = true;
    applying_ = {};  // what is being read belongs behind the state that goes
  }
  // EntriesCommitted goes on behind `index`: the answer to EntriesUndone.
  void apply_from(std::uint64_t index);

  // ---- checkpoints and snapshots (raft_snapshot.cc) ---------------------------------------------
  // What a checkpoint of `index`, which is applied, has to keep for the group.
  void write_state(std::string& bytes, std::uint64_t index) const;
  // The wish for it is on its way: it stands for the entries before it.
  void on_checkpoint(std::uint64_t index);
  // Answer to SnapshotWanted.
  void send_snapshot(MemberId to, LogPosition at, std::uint64_t offset, Slice bytes, bool is_last);
  // The last piece has arrived and makes sense: right behind this comes the SaveCheckpoint. False:
  // it is not needed any more.
  bool install_snapshot();
  // The remaining pieces bring messages, so they wait while the disk has no space for any.
  void expect_snapshot_messages() { incoming_.has_messages = true; }
  // Call when the store is no longer behind.
  void ask_for_next_piece();
  bool is_receiving_snapshot() const { return incoming_.snapshot.at.index > commit_; }

  // A Beat to everybody; otherwise pulses stand for it.
  void beat();

  // ---- questions --------------------------------------------------------------------------------
  GroupId id() const { return id_; }
  LogId log_id() const { return log_id_; }
  RaftRole role() const { return role_; }
  std::uint64_t term() const { return term_; }
  MemberId vote() const { return vote_; }
  MemberId durable_vote() const { return is_vote_durable() ? vote_ : MemberId(); }
  MemberId leader() const { return leader_; }
  std::uint64_t commit() const { return commit_; }
  std::uint64_t applied() const { return applied_; }
  const LogTail& log() const { return log_; }
  const Membership& membership() const { return memberships_.in_force(); }
  const std::vector<FollowerProgress>& followers() const { return followers_; }
  bool is_changing_members() const { return memberships_.last_index() > commit_; }
  bool is_whole() const { return is_whole_; }
  // Whether this member can store a new message, and a quorum has the disk space to commit it.
  bool has_space() const { return can_store_messages() && has_quorum_with_space(); }
  bool can_store_messages() const {
    return context_.space_left == SpaceLeft::for_replication || is_replicated_memory_log(log_id_);
  }
  bool has_quorum_with_space() const;
  // Everybody has everything: until somebody speaks of this group, or others fall silent, on_time()
  // has nothing to do.
  bool is_idle() const;
  // Of a leader: when the follower last showed that it lives.
  Instant heard_at(const FollowerProgress& follower) const {
    return std::max(follower.heard, context_.answered(follower.id));
  }
  bool is_there(const FollowerProgress& follower) const {
    return heard_at(follower) + context_.settings.election_timeout > context_.now;
  }
  // Entries that are certain, as the leader last said, and that the application has not seen.
  std::uint64_t lag() const { return leader_commit_ - std::min(leader_commit_, applied_); }
  // Of a follower: the last word of a leader after which nothing was lacking, or when it led
  // itself; 0: neither since the start.
  Instant kept_up_at() const { return kept_up_at_; }
  // Leads, and for certain without this member.
  bool is_stranger(MemberId member) const {
    return is_ready() && memberships_.last_index() <= commit_ && !membership().is_voter(member) &&
           !membership().is_learner(member);
  }
  // For certain no member any more.
  bool is_former() const {
    return log_.last().index > 0 && memberships_.last_index() <= commit_ &&
           !membership().is_voter(context_.self) && !membership().is_learner(context_.self);
  }
  // That stands for the entries which are no more.
  const Snapshot& checkpoint() const { return checkpoint_; }

  template <class V>
  void visit(V& v) const {
    v("group", id_.value);
    v("role", role_);
    v("term", term_);
    v("vote", vote_.value);
    v("leader", leader_.value);
    v("last", log_.last().index);
    v("durable", log_.durable());
    v("commit", commit_);
    v("applied", applied_);
    v("whole", is_whole_);
    v("random", random_.state());
    for (const FollowerProgress& each : followers_) {
      v("follower", each.id.value);
      v("match", each.match);
      v("next", each.next);
    }
  }

 private:
  struct Read {
    ReadTicket ticket;
    std::uint64_t index = 0;
    std::uint64_t round = 0;  // 0: not asked yet
  };
  struct Incoming {
    MemberId from;
    Snapshot snapshot;  // index 0: none
    std::uint64_t offset = 0;
    bool is_whole = false;
    bool has_messages = false;
  };

  // raft_group.cc
  void send(MemberId to, RaftBody body) { send(to, term_, std::move(body)); }
  void send(MemberId to, std::uint64_t term, RaftBody body) {
    context_.letters.push_back({id_, to, {term, std::move(body)}});
  }
  void wish(StoreWish wish) const { context_.store->list.push_back(std::move(wish)); }
  bool is_alone() const {
    return membership().voters.size() == 1 && membership().is_voter(context_.self);
  }
  RaftEvent& report(RaftEventKind kind, MemberId peer = {});
  void hurry_if_alone();
  void enter_term(std::uint64_t term);
  void become_follower(MemberId leader);
  void save_vote() const;
  bool is_vote_durable() const { return saved_term_ == term_ && saved_vote_ == vote_; }
  void append(RaftEntry entry);
  void write(const RaftEntry& entry, std::string_view text) const;
  void cut(std::uint64_t after);
  void tell();
  void tell_leader();
  // Leads, and its application has seen the whole log, so that the first entry of the term is
  // committed.
  bool is_ready() const { return role_ == RaftRole::leader && applied_ == log_.last().index; }

  // raft_election.cc
  void be_patient();
  bool hears_leader() const;
  bool may_campaign() const;
  void campaign(bool is_handover);
  void stand();
  void ask_for_votes(bool is_trial);
  void count_votes();
  void lead();
  void on_vote_request(MemberId from, std::uint64_t term, const VoteRequest& request);
  void on_trial_reply(MemberId from, std::uint64_t term, const VoteReply& reply);
  void on(MemberId from, const VoteReply& reply);
  void on(MemberId from, const TakeOver& order);
  void check_quorum();

  // raft_follower.cc
  void on_stale(MemberId from, const RaftBody& body);
  bool follow(MemberId leader);
  void on(MemberId from, AppendRequest& request);
  void refuse(LogPosition before);
  bool is_sound(const AppendRequest& request) const;
  std::size_t count_storable(const AppendRequest& request) const;
  void take(std::vector<RaftEntry>& entries);
  void on(MemberId from, const Beat& beat);
  void answer_leader();
  void learn_commit(std::uint64_t index);

  // raft_leader.cc
  FollowerProgress* find(MemberId member);
  const FollowerProgress* find_heir(MemberId to) const;
  void follow_membership();
  void on(MemberId from, const AppendReply& reply);
  void on_refused(FollowerProgress& from, const AppendReply& reply);
  void on(MemberId from, const BeatReply& reply);
  void replicate(FollowerProgress& to);
  bool send_entries(FollowerProgress& to);
  void ask_again(FollowerProgress& to);
  void watch_learner(FollowerProgress& learner) const;
  void finish_leading();
  void retire();

  // raft_commit.cc
  template <class Value>
  std::uint64_t quorum_of(std::uint64_t own, const Value& value) const;
  void advance_commit();
  void forget_committed_bytes();
  void answer_reads();
  void drop_reads();
  void apply();
  void forget_needless();

  // raft_snapshot.cc
  void begin_snapshot(FollowerProgress& to);
  void on(MemberId from, SnapshotPiece& piece);
  void on(MemberId from, const SnapshotReply& reply);

  // raft_repair.cc
  void ask_for_repair();
  void check_repair();
  void on(MemberId from, const RepairRequest& request);
  void on(MemberId from, const RepairReply& reply);

  RaftContext& context_;
  const GroupId id_;
  const LogId log_id_;
  LogTail log_;
  MembershipLog memberships_;
  std::uint64_t cuts_ = 0;  // as in DropSuffix

  RaftRole role_ = RaftRole::follower;
  std::uint64_t term_ = 0;
  MemberId vote_;
  std::uint64_t saved_term_ = 0;  // durable
  MemberId saved_vote_;
  MemberId leader_;
  std::uint64_t commit_ = 0;
  std::uint64_t applied_ = 0;  // the application has seen entries up to here; a leader's sees more
                               // than is committed
  ReadTicket applying_;        // 0: nothing is being read for the application
  bool is_undone_ = false;     // it has to return to an older state first
  std::uint64_t tickets_ = 0;
  bool has_failed_ = false;

  // What was told.
  std::uint64_t told_commit_ = 0;
  std::uint64_t told_membership_ = 0;
  std::uint64_t told_term_ = 0;
  MemberId told_leader_;

  // Elections.
  RandomStream random_;
  Instant quiet_since_;  // of leaders and candidates
  Duration patience_;
  std::vector<MemberId> granted_;
  std::vector<MemberId> denied_;
  bool has_asked_ = false;
  bool is_handover_ = false;
  bool goes_first_ = false;  // until something is committed
  MemberId promised_;        // to be told of its vote once that is durable

  // As a follower.
  std::uint64_t matched_ = 0;  // the log is that of this term's leader up to here
  std::uint64_t answered_ = 0;
  bool owes_answer_ = false;
  std::uint64_t leader_commit_ = 0;  // as it said last, at told_at_; decides only who may rest
  Instant told_at_;
  Instant kept_up_at_;
  Incoming incoming_;

  // As a leader.
  std::vector<FollowerProgress> followers_;  // sorted: every other member
  std::uint64_t first_own_ = 0;              // index of the first entry of this term
  Instant quorum_check_at_;
  MemberId heir_;
  Instant heir_until_;
  bool is_heir_told_ = false;
  std::vector<Read> reads_;
  std::uint64_t round_ = 1;
  bool wants_beat_ = false;
  Instant beat_at_;  // the last
  Snapshot checkpoint_;
  std::uint64_t damaged_ = 0;  // the last committed entry that the disk is known to have lost
  std::uint64_t uncommitted_before_ = 0;  // bytes of entries up to uncommitted_mark_, and behind it
  std::uint64_t uncommitted_behind_ = 0;
  std::uint64_t uncommitted_mark_ = 0;

  // Repair of a damaged log.
  bool is_whole_ = true;
  std::uint64_t repair_ticket_ = 0;
  std::uint64_t repair_until_ = 0;  // 0: not known yet
  Instant repair_asked_;
};

}  // namespace rubus
