// A log that lost what was durable. Somebody may have counted on it, so its member promises
// nothing: it lends no vote, does not campaign, and its acknowledgements do not count, until it has
// again whatever it may have acknowledged (reliability.md 1.4 and 2.4; the rule of CTRL, FAST '18).
//
// Which is: all that the leader had in its log when it was asked after this member's start. What
// was acknowledged to this leader lies below; what to earlier ones and became certain, the leader
// has, because a quorum of whole logs elected it. The ticket keeps older answers out.
#include "engine/raft/own_entry.h"
#include "engine/raft/raft_group.h"

namespace rubus {

void RaftGroup::ask_for_repair() {
  if (is_whole_ || leader_.value == 0 || repair_until_ != 0 ||
      context_.now < repair_asked_ + context_.settings.retry_interval) {
    return;
  }
  repair_asked_ = context_.now;
  send(leader_, RepairRequest{repair_ticket_});
}

void RaftGroup::on(MemberId from, const RepairRequest& request) {
  if (role_ == RaftRole::leader) {
    send(from, RepairReply{request.ticket, log_.last().index});
  }
}

void RaftGroup::on(MemberId from, const RepairReply& reply) {
  if (!is_whole_ && from == leader_ && reply.ticket == repair_ticket_) {
    repair_until_ = reply.last;
  }
}

void RaftGroup::check_repair() {
  if (!is_whole_ && repair_until_ != 0 && matched_ >= repair_until_ &&
      log_.durable() >= repair_until_ && is_vote_durable()) {
    is_whole_ = true;
    owes_answer_ = true;
    save_vote();
    saved_term_ = 0;  // the same vote, but nobody may count on it before the disk has this, too
  }
}

bool RaftGroup::vote_by_decision(std::uint64_t term, MemberId candidate) {
  if (has_failed_ || term < term_ || term > term_max || (term == term_ && vote_.value != 0)) {
    return false;
  }
  if (term > term_) {
    enter_term(term);
  }
  report(RaftEventKind::voted, candidate);
  vote_ = candidate;
  save_vote();
  return true;
}

// The members that lost their logs count for a commit only after their repair.
void RaftGroup::lead_by_decision(const Membership& members) {
  ensure(role_ != RaftRole::leader && durable_vote() == context_.self, "a term has one leader");
  is_whole_ = true;
  save_vote();
  append(own_entry(context_, {term_, log_.last().index + 1}, &members));
  role_ = RaftRole::candidate;
  is_handover_ = false;
  lead();
}

}  // namespace rubus
