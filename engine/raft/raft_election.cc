// Who leads: trial votes, votes, and when a leader gives up (thesis 3.4, 3.6.1, 3.10, 4.2.3, 9.6).
#include <algorithm>

#include "engine/raft/own_entry.h"
#include "engine/raft/raft_group.h"

namespace rubus {

namespace {

void add(std::vector<MemberId>& members, MemberId member) {
  if (std::find(members.begin(), members.end(), member) == members.end()) {
    members.push_back(member);
  }
}

std::size_t count_voters(const Membership& membership, const std::vector<MemberId>& members) {
  return static_cast<std::size_t>(
      std::count_if(members.begin(), members.end(),
                    [&](MemberId member) { return membership.is_voter(member); }));
}

}  // namespace

void RaftGroup::be_patient() {
  const Duration timeout = context_.settings.election_timeout;
  const std::uint64_t draw = random_.below(static_cast<std::uint64_t>(timeout.nanoseconds));
  // A new group's first member retries pre-votes quickly. A real vote has to wait for two fsyncs.
  patience_ = goes_first_ && commit_ == 0 && term_ <= 1
                  ? timeout / 16
                  : timeout + timeout / 4 + nanoseconds(static_cast<std::int64_t>(draw));
}

bool RaftGroup::hears_leader() const {
  return role_ == RaftRole::leader ||
         (leader_.value != 0 && context_.now < quiet_since_ + context_.settings.election_timeout);
}

// Also a member that is on its way out: until its removal is committed, only it may have a log that
// is new enough to lead (4.2.2).
bool RaftGroup::may_campaign() const {
  return is_whole_ && !has_failed_ && context_.space_left != SpaceLeft::none && term_ < term_max &&
         (membership().is_voter(context_.self) ||
          (memberships_.last_index() > commit_ &&
           memberships_.at(memberships_.last_index() - 1).is_voter(context_.self)));
}

void RaftGroup::campaign(bool is_handover) {
  if (!is_handover && leader_.value != 0) {
    report(RaftEventKind::leader_timed_out, leader_).silence = context_.now - quiet_since_;
  }
  become_follower({});
  quiet_since_ = context_.now;
  is_handover_ = is_handover;
  if (is_handover || is_alone()) {
    stand();
    return;
  }
  role_ = RaftRole::trial;
  granted_ = {context_.self};
  denied_.clear();
  ask_for_votes(true);
}

// The others are asked when the own vote is durable: an answer to a candidate that forgot its term
// must not count for the next one that it tries.
void RaftGroup::stand() {
  enter_term(term_ + 1);
  vote_ = context_.self;
  save_vote();
  role_ = RaftRole::candidate;
  report(is_handover_ ? RaftEventKind::candidate_after_transfer
                      : RaftEventKind::candidate_after_timeout);
  has_asked_ = false;
  denied_.clear();
}

void RaftGroup::ask_for_votes(bool is_trial) {
  const VoteRequest request{log_.last(), is_trial, is_handover_ && !is_trial};
  for (const MemberId voter : membership().voters) {
    if (voter != context_.self) {
      send(voter, is_trial ? term_ + 1 : term_, request);
    }
  }
}

void RaftGroup::count_votes() {
  const std::size_t quorum = membership().quorum();
  if (count_voters(membership(), granted_) >= quorum) {
    if (role_ == RaftRole::trial) {
      stand();
    } else {
      lead();
    }
  } else if (count_voters(membership(), denied_) >= quorum) {
    become_follower({});
  }
}

void RaftGroup::lead() {
  ensure(role_ == RaftRole::candidate, "leaders were candidates");
  role_ = RaftRole::leader;
  leader_ = context_.self;
  report(is_handover_ ? RaftEventKind::elected_after_transfer
                      : RaftEventKind::elected_after_timeout);
  quorum_check_at_ = Instant::never();
  follow_membership();
  uncommitted_before_ = uncommitted_behind_ = 0;
  uncommitted_mark_ = log_.last().index;
  // Nothing of earlier terms is committed by counting; this entry takes it along (3.6.2, 6.4).
  first_own_ = log_.last().index + 1;
  append(own_entry(context_, {term_, first_own_}, nullptr));
}

void RaftGroup::on_vote_request(MemberId from, std::uint64_t term, const VoteRequest& request) {
  if (!is_whole_ || (!request.is_handover && hears_leader())) {
    return;
  }
  if (!request.is_trial && term > term_) {
    enter_term(term);
  }
  const bool is_free = vote_.value == 0 || vote_ == from;
  const bool may_lead = request.last >= log_.last();
  if (request.is_trial) {
    const bool is_granted = may_lead && (term > term_ || (term == term_ && is_free));
    send(from, is_granted ? term : term_, VoteReply{true, is_granted});
    // Two at once would split the votes: one of them lets the other go first.
    if (is_granted && role_ == RaftRole::trial && from < context_.self) {
      become_follower({});
      quiet_since_ = context_.now;
    }
  } else if (term == term_ && may_lead && is_free) {
    if (role_ == RaftRole::trial) {
      become_follower({});
    }
    if (vote_ != from) {
      report(RaftEventKind::voted, from);
      vote_ = from;
      save_vote();
    }
    promised_ = from;
    quiet_since_ = context_.now;
  } else {
    send(from, VoteReply{false, false});
  }
}

void RaftGroup::on_trial_reply(MemberId from, std::uint64_t term, const VoteReply& reply) {
  if (!reply.is_granted && term > term_) {
    enter_term(term);
  } else if (role_ == RaftRole::trial && (!reply.is_granted || term == term_ + 1)) {
    add(reply.is_granted ? granted_ : denied_, from);
    count_votes();
  }
}

void RaftGroup::on(MemberId from, const VoteReply& reply) {
  if (role_ == RaftRole::candidate) {
    add(reply.is_granted ? granted_ : denied_, from);
    count_votes();
  }
}

void RaftGroup::on(MemberId from, const TakeOver& /*order*/) {
  if (from == leader_ && may_campaign()) {
    campaign(true);
  }
}

void RaftGroup::check_quorum() {
  const Instant since = context_.now - context_.settings.election_timeout;
  quorum_check_at_ = context_.now + context_.settings.election_timeout;
  std::size_t heard = membership().is_voter(context_.self) ? 1 : 0;
  for (const FollowerProgress& each : followers_) {
    heard += membership().is_voter(each.id) && heard_at(each) >= since ? 1 : 0;
  }
  if (heard < membership().quorum()) {
    report(RaftEventKind::stepped_down_without_quorum);
    become_follower({});
  }
}

}  // namespace rubus
