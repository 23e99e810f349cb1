// RaftGroup: one member of one Raft group. It changes the term and the role, and passes each input
// to the class for that role; README.md lists them.
//
// Results appear in RaftContext, at the latest in finish_step(). Payloads are never read. A vote or
// an acknowledgement is sent only once it is durable. A leader sends while it writes, and counts
// only its durable entries (thesis 10.2.1). No message from a peer can break an ensure.
//
//   follower ──timeout──▶ trial (pre-vote) ──a quorum would──▶ candidate ──a quorum does──▶ leader
//      ▲                         │                                │                           │
//      └────────────── a leader, a later term, no quorum for one election timeout ────────────┘
#pragma once

#include "engine/raft/election.h"
#include "engine/raft/follower.h"
#include "engine/raft/leader.h"

namespace rubus {

class RaftGroup {
 public:
  RaftGroup(RaftContext& context, GroupId id, LogId log) : state_(context, id, log) {}
  RaftGroup(const RaftGroup&) = delete;
  RaftGroup& operator=(const RaftGroup&) = delete;

  // ---- start ------------------------------------------------------------------------------------
  // What the store found, then its entries. `state` is what write_state() wrote for the checkpoint.
  // False: the bytes are wrong.
  bool restore(const LogFound& found, std::string_view state);
  bool restore(const StoredEntry& entry) { return state_.log.restore(entry); }
  // After what was found, if anything was.
  void begin();
  // After begin(), if nothing was found and the group is new: each of its first members does the
  // same. Harmless to repeat.
  void found(const Membership& membership);
  // After begin(), if others have the group already. This member may have belonged to it before,
  // and does not know what it promised then: it lends no vote until it has what they have.
  void join();
  // Of the first members this one is to lead at first, so that nobody need wait for an election.
  void go_first() { election_.go_first(); }

  // ---- events; after those of a step finish_step() ----------------------------------------------
  void on_message(MemberId from, RaftMessage& message);
  void on_time();
  // For a leader whose followers have answered so recently that no check before `to` could fail.
  void postpone_quorum_check(Instant to) { leader_->postpone_quorum_check(to); }
  // The connection to that member has closed.
  void on_disconnected(MemberId peer);
  void on(const EntriesDurable& durable) { state_.log.on(durable); }
  void on(const VoteDurable& durable) { state_.on(durable); }
  void on(EntriesRead& read);
  // The disk has failed: this member leads no more and promises nothing again.
  void on_store_failed();
  void finish_step();
  Instant wake_at() const;
  // When on_time() has something to do; may lie in the past.
  Instant due_at() const;
  // The part of that which must not be rounded up: when held messages are to be flushed.
  Instant release_at() const { return leader_ ? leader_->release_at() : Instant::never(); }

  // ---- wishes of the application ----------------------------------------------------------------
  // Leads, has told the application so, and is not about to hand over.
  bool is_leading() const { return is_ready() && !is_handing_over(); }
  // Also has room for more: what others ask for is refused otherwise.
  bool may_propose() const;
  // Index of the entry; is_leading() was true. The application acts on it at once and speaks of it
  // when CommitAdvanced has come that far. An entry does not begin with a byte 0.
  std::uint64_t propose(std::string_view text, Slice body, std::uint64_t sequence, bool is_urgent);
  ChangeVerdict change(MembershipStep step, MemberId member) {
    return is_leading() ? leader_->change(step, member) : ChangeVerdict::not_leading;
  }
  // Appends an entry that changes nothing, to learn whose disk works. is_leading() is true.
  LogPosition append_probe();
  // To the one that is furthest, if `to` is nobody. False: there is nobody.
  bool hand_over(MemberId to) { return leader_ && leader_->start_transfer(to); }
  // Whether hand_over() would find somebody.
  bool has_heir(MemberId to) const { return leader_ && leader_->find_transferee(to).value != 0; }
  bool is_handing_over() const { return leader_ && leader_->transferee().value != 0; }
  // For a group that cannot elect a leader because too many members lost their logs. Votes even if
  // this log is not whole. Returns false if the term is past or already has a vote.
  bool vote_by_decision(std::uint64_t term, MemberId candidate);
  // No other member may be able to lead this term, and this log must have all that is to be kept.
  void lead_by_decision(const Membership& members);
  // That member and this one are the only voters, so it has every committed entry. It gets this
  // member's vote before the repair, which needs a leader.
  void trust_partner(MemberId partner) { partner_ = partner; }
  // Answered by ReadAnswered.
  void read(ReadTicket ticket);
  // The application is about to return to an older state by itself; apply_from() follows.
  void pause_applying() { state_.log.pause_applying(); }
  // EntriesCommitted goes on behind `index`: the answer to EntriesUndone.
  void apply_from(std::uint64_t index) { state_.log.apply_from(index); }
  // Until the next call, the application gets at most this many committed entries.
  void allow_applying(std::uint64_t entries) { state_.log.allow_applying(entries); }
  std::uint64_t applicable() const { return state_.log.applicable(); }
  // A Beat to everybody; otherwise pulses stand for it.
  void beat();

  // ---- commits from memory (engine/decisions/0075-replicated-durability.md) ---------------------
  // Holds for the rest of this leadership. Urgent entries without a sequence still need disks.
  void set_commits_from_memory(bool is_enabled) {
    if (leader_) {
      leader_->memory.set_enabled(is_enabled);
    }
  }
  // Answer to VoterAwaited, if that member will never return.
  void excuse_voter(MemberId voter) { election_.excuse(voter); }
  // Before the store is closed, and after begin() on the reopened one.
  std::optional<HeldEntries> held_entries() const { return state_.held_entries(); }
  void restore(HeldEntries held) { state_.restore(std::move(held)); }
  bool is_marked() const { return !state_.marker.is_off(); }
  bool is_stale() const { return state_.marker.is_stale(); }
  bool has_declared_loss() const { return leader_ && leader_->has_declared_loss; }
  // True if a quorum has entries on disk that this member's disk lacks.
  bool trails_quorum() const {
    return (leader_ ? leader_->memory.on_disks() : commit()) > log().durable();
  }

  // ---- checkpoints and snapshots ----------------------------------------------------------------
  // What a checkpoint of `index`, which is applied, has to keep for the group.
  void write_state(std::string& bytes, std::uint64_t index) const {
    state_.log.write_state(bytes, index);
  }
  // The wish for it is on its way: it stands for the entries before it.
  void on_checkpoint(std::uint64_t index) { state_.log.on_checkpoint(index); }
  // Answer to SnapshotWanted.
  void send_snapshot(MemberId to, LogPosition at, std::uint64_t offset, Slice bytes, bool is_last);
  // The last piece has arrived and makes sense: right behind this comes the SaveCheckpoint. False:
  // it is not needed any more.
  bool install_snapshot(LogPosition at) { return follower_.install_snapshot(at); }
  // False if entries or another snapshot have overtaken it in the same step.
  bool awaits_install(LogPosition at) const { return follower_.awaits_install(at); }
  // The remaining pieces bring messages, so they wait while the disk has no space for any.
  void expect_snapshot_messages() { follower_.expect_snapshot_messages(); }
  // Call when the store is no longer behind.
  void ask_for_next_piece() { follower_.request_next_piece(); }
  bool is_receiving_snapshot() const { return follower_.is_receiving_snapshot(); }

  // ---- questions --------------------------------------------------------------------------------
  GroupId id() const { return state_.id; }
  LogId log_id() const { return state_.log.id(); }
  RaftRole role() const { return leader_ ? RaftRole::leader : election_.role(); }
  std::uint64_t term() const { return state_.term(); }
  MemberId vote() const { return state_.vote(); }
  MemberId durable_vote() const { return state_.is_vote_durable() ? vote() : MemberId(); }
  MemberId leader() const { return leader_ ? context_.self : follower_.leader(); }
  std::uint64_t commit() const { return state_.log.committed(); }
  std::uint64_t applied() const { return state_.log.applied(); }
  const LogTail& log() const { return state_.log.tail(); }
  const Membership& membership() const { return state_.log.membership(); }
  std::span<const FollowerProgress> followers() const {
    return leader_ ? leader_->replicator.followers() : std::span<const FollowerProgress>();
  }
  // The newest membership that is known to be committed. A change begins only after the last one.
  const Membership& committed_membership() const {
    const MembershipLog& all = state_.log.memberships();
    return is_changing_members() ? all.at(all.last_index() - 1) : membership();
  }
  bool is_changing_members() const { return state_.log.is_changing_members(); }
  bool is_whole() const { return state_.is_whole(); }
  // Whether this member can store a new message, and a quorum has the disk space to commit it.
  bool has_space() const { return can_store_messages() && has_quorum_with_space(); }
  bool can_store_messages() const { return state_.can_store_messages(); }
  bool has_quorum_with_space() const { return state_.has_quorum_with_space(); }
  // Everybody has everything: until somebody speaks of this group, or others fall silent, on_time()
  // has nothing to do.
  bool is_idle() const;
  // Of a leader: when the follower last showed that it lives.
  Instant heard_at(const FollowerProgress& follower) const { return follower.heard_at(context_); }
  bool is_there(const FollowerProgress& follower) const { return follower.is_reachable(context_); }
  // Of a leader: the member is reachable, and has the log up to `index` on its disk.
  bool has_synced(MemberId member, std::uint64_t index) const;
  bool has_synced_majority(std::span<const MemberId> members, std::uint64_t index) const;
  bool keeps_up(const FollowerProgress& follower) const {
    return follower.keeps_up(commit(), context_);
  }
  // Entries that are certain, as the leader last said, and that the application has not seen.
  std::uint64_t lag() const { return follower_.lag(); }
  // This member has applied what was committed while it was away.
  bool has_caught_up() const { return role() == RaftRole::leader || follower_.has_caught_up(); }
  // Of a follower: the last word of a leader after which nothing was lacking, or when it led
  // itself; 0: neither since the start.
  Instant kept_up_at() const { return follower_.kept_up_at(); }
  // Leads, and for certain without this member.
  bool is_stranger(MemberId member) const { return is_ready() && is_removed(member); }
  // For certain no member any more.
  bool is_former() const { return log().last().index > 0 && is_removed(context_.self); }
  // That stands for the entries which are no more.
  const Snapshot& checkpoint() const { return state_.log.checkpoint(); }

  template <class V>
  void visit(V& v) const {
    v("group", id().value);
    v("role", role());
    v("term", term());
    v("vote", vote().value);
    v("leader", leader().value);
    v("last", log().last().index);
    v("durable", log().durable());
    v("commit", commit());
    v("applied", applied());
    v("whole", is_whole());
    v("random", state_.random.state());
    for (const FollowerProgress& each : followers()) {
      v("follower", each.id.value);
      v("match", each.match);
      v("next", each.next);
    }
  }

 private:
  // Leads, and its application has seen the whole log, so that the first entry of the term is
  // committed.
  bool is_ready() const { return leader_ && applied() == log().last().index; }
  bool is_removed(MemberId member) const {
    return !is_changing_members() && !membership().is_voter(member) &&
           !membership().is_learner(member);
  }
  void enter_term(std::uint64_t term);
  void become_follower(MemberId leader);
  void become_candidate(bool is_transfer);
  void become_leader(bool is_after_loss);
  void campaign(bool is_transfer);
  Instant campaign_at() const;
  void on_result(Election::Result result);
  void on_vote_request(MemberId from, std::uint64_t term, const VoteRequest& request);
  void on_leader_message(MemberId from, RaftBody& body);
  void on_other_message(MemberId from, const RaftBody& body);
  void tell();
  void tell_leader();

  RaftState state_;
  RaftContext& context_ = state_.context;
  Election election_{state_};
  Follower follower_{state_};
  std::optional<Leader> leader_;
  bool has_failed_ = false;
  MemberId partner_;

  // What the application was told last.
  std::uint64_t told_commit_ = 0;
  std::uint64_t told_membership_ = 0;
  std::uint64_t told_term_ = 0;
  MemberId told_leader_;
};

}  // namespace rubus
