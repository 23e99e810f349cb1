#include "engine/raft/election.h"

namespace rubus {

namespace {

// After a disconnect, voters start their pre-votes this far apart, so that they rarely compete.
constexpr Duration early_pre_vote_stagger = milliseconds(20);
constexpr Duration early_pre_vote_interval = milliseconds(60);
constexpr Duration hung_write = seconds(6);
constexpr Duration others_save_within = seconds(4);

// A new group's first campaign shares a flush with its creation.
bool is_saving_vote(const RaftState& state) { return state.term() > 1 && !state.is_vote_durable(); }

}  // namespace

// A member whose disk hangs cannot win, and each of its pre-votes would delay the others. It would
// also drop the vote that it has yet to send.
Instant Election::timeout_at() const {
  const bool awaits_disk =
      is_saving_vote(state_) || unsent_vote_.value != 0 ||
      (role_ == RaftRole::candidate && !granted_.contains(state_.context.self));
  return may_campaign() && !awaits_disk
             ? std::min(std::max(timer_start_, others_saved_at_) + timeout_, early_pre_vote_at_)
             : Instant::never();
}

// The other members' disks are probably as slow as this one, unless it has hung.
void Election::time_vote_write() {
  const Instant now = state_.context.now;
  if (is_saving_vote(state_)) {
    saving_since_ = std::min(saving_since_, now);
  } else if (saving_since_ != Instant::never()) {
    const Duration taken = now - std::exchange(saving_since_, Instant::never());
    const bool is_slow = taken > state_.context.settings.election_timeout / 2 && taken < hung_write;
    others_saved_at_ = is_slow ? now + std::min(taken * 2, others_save_within) : Instant();
  }
}

void Election::on_leader_contact() {
  reset_timer();
  others_saved_at_ = Instant();
  // GroupTable replays old heartbeats with their original time.
  if (state_.context.now >= disconnected_at_) {
    disconnected_at_ = early_pre_vote_at_ = Instant::never();
  }
}

void Election::on_leader_disconnected(MemberId leader) {
  std::vector<MemberId> survivors = state_.log.membership().voters;
  std::erase(survivors, leader);
  const auto position = static_cast<std::uint64_t>(
      std::ranges::find(survivors, state_.context.self) - survivors.begin());
  // The group id rotates the order, which spreads the new leaders over the survivors.
  const std::uint64_t rank =
      (position + state_.id.value) % std::max<std::size_t>(survivors.size(), 1);
  disconnected_at_ = state_.context.now;
  early_pre_vote_at_ = disconnected_at_ + early_pre_vote_stagger * static_cast<std::int64_t>(rank);
}

// A voter that has not noticed the disconnect ignores pre-votes for up to one election timeout.
// Early pre-votes go on until just after that, and then the regular timeout applies again.
void Election::delay_early_pre_vote() {
  if (is_leader_disconnected()) {
    const Instant now = state_.context.now;
    const bool goes_on = now <= disconnected_at_ + state_.context.settings.election_timeout;
    early_pre_vote_at_ = goes_on ? now + early_pre_vote_interval : Instant::never();
  }
}

void Election::draw_timeout() {
  const Duration base = state_.context.settings.election_timeout;
  const std::uint64_t draw = state_.random.below(static_cast<std::uint64_t>(base.nanoseconds));
  // A new group's first member retries pre-votes quickly. A real vote has to wait for two fsyncs.
  timeout_ = goes_first_ && state_.log.committed() == 0 && state_.term() <= 1
                 ? base / 16
                 : base + base / 4 + nanoseconds(static_cast<std::int64_t>(draw));
}

void Election::go_first() {
  goes_first_ = true;
  reset_timer();
  draw_timeout();
}

void Election::on_new_term() {
  disconnected_at_ = early_pre_vote_at_ = Instant::never();
  // Several terms without an entry suggest that votes take longer than the timeout to reach disks.
  const std::uint64_t empty_terms = state_.term() - state_.log.tail().last().term;
  timeout_ = timeout_ * static_cast<std::int64_t>(std::clamp<std::uint64_t>(empty_terms, 3, 6) - 2);
  // The candidate has won a pre-vote. A member that denies it its vote still lets it finish.
  timeout_ = std::max(
      timeout_, state_.context.now - timer_start_ + state_.context.settings.election_timeout / 4);
}

// A member whose removal is uncommitted may campaign: its log may be the only current one (4.2.2).
bool Election::may_campaign() const {
  const MembershipLog& memberships = state_.log.memberships();
  return state_.is_whole() && state_.context.space_left != SpaceLeft::none &&
         state_.term() < term_max &&
         (state_.is_voter() ||
          (state_.log.is_changing_members() &&
           memberships.at(memberships.last_index() - 1).is_voter(state_.context.self)));
}

void Election::cancel() {
  role_ = RaftRole::follower;
  is_transfer_ = false;
  granted_.clear();
  denied_.clear();
  stale_.clear();
  unsent_vote_ = {};
  draw_timeout();
}

void Election::start_pre_vote() {
  ensure(role_ == RaftRole::follower, "one campaign runs at a time");
  role_ = RaftRole::trial;
  delay_early_pre_vote();
  request_votes();
}

// Requests wait until the candidate's own vote is durable. Otherwise it could restart, campaign in
// the same term again, and count replies to its earlier attempt.
void Election::become_candidate(bool is_transfer) {
  ensure(role_ == RaftRole::follower, "one campaign runs at a time");
  role_ = RaftRole::candidate;
  is_transfer_ = is_transfer;
  state_.set_vote(state_.term(), state_.context.self);
  state_.report(is_transfer ? RaftEventKind::candidate_after_transfer
                            : RaftEventKind::candidate_after_timeout);
}

void Election::request_votes() {
  const bool is_pre_vote = role_ == RaftRole::trial;
  granted_ = {state_.context.self};
  if (state_.marker.is_stale()) {
    stale_ = granted_;
  }
  for (const MemberId voter : state_.log.membership().voters) {
    if (voter != state_.context.self) {
      state_.send(voter, state_.term() + (is_pre_vote ? 1 : 0),
                  VoteRequest{state_.log.tail().last(), is_pre_vote, is_transfer_});
    }
  }
}

std::size_t Election::count_voters(const SortedSet<MemberId>& ballots) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      state_.log.membership().voters, [&](MemberId id) { return ballots.contains(id); }));
}

Election::Result Election::count(MemberId voter, const VoteReply& reply) {
  ensure(role_ != RaftRole::follower, "votes are counted during a campaign");
  (reply.is_granted ? granted_ : denied_).insert(voter);
  if (reply.is_granted && reply.is_stale) {
    stale_.insert(voter);
  }
  const Membership& members = state_.log.membership();
  const std::size_t granted = count_voters(granted_);
  if (granted < members.quorum()) {
    return count_voters(denied_) >= members.quorum() ? Result::lost : Result::open;
  }
  // A quorum plus one held each entry that was committed from memory, so one of so many has it.
  const std::size_t intact_needed = members.voters.size() - members.quorum();
  if (granted - count_voters(stale_) >= intact_needed) {
    return Result::won;
  }
  const bool has_all_votes = std::ranges::all_of(members.voters, [this](MemberId id) {
    return granted_.contains(id) || (excused_.contains(id) && !denied_.contains(id));
  });
  return has_all_votes ? Result::won_after_loss : Result::open;
}

void Election::report_awaited_voters() const {
  if (stale_.empty() || count_voters(granted_) < state_.log.membership().quorum()) {
    return;
  }
  for (const MemberId voter : state_.log.membership().voters) {
    if (!granted_.contains(voter) && !denied_.contains(voter)) {
      state_.context.news.emplace_back(VoterAwaited{state_.id, voter});
    }
  }
}

void Election::answer(MemberId candidate, std::uint64_t term, const VoteRequest& request) {
  const bool is_free = state_.vote().value == 0 || state_.vote() == candidate;
  const bool is_granted = request.last >= state_.log.tail().last() &&
                          (term > state_.term() || (term == state_.term() && is_free));
  if (is_granted) {
    delay_early_pre_vote();
  }
  // Two simultaneous pre-votes would split the vote, so the member with the higher id yields.
  if (is_granted && role_ == RaftRole::trial &&
      (!request.is_trial || candidate < state_.context.self)) {
    cancel();
    reset_timer();
  }
  if (request.is_trial || !is_granted) {
    state_.send(candidate, is_granted ? term : state_.term(),
                VoteReply{request.is_trial, is_granted, state_.marker.is_stale()});
    return;
  }
  ensure(term == state_.term(), "a member enters a term before it votes in it");
  if (state_.vote() != candidate) {
    state_.report(RaftEventKind::voted, candidate);
    state_.set_vote(term, candidate);
  }
  unsent_vote_ = candidate;
  reset_timer();
}

Election::Result Election::finish_step() {
  time_vote_write();
  if (unsent_vote_.value != 0 && state_.is_vote_durable()) {
    state_.send(std::exchange(unsent_vote_, {}), VoteReply{false, true, state_.marker.is_stale()});
  }
  if (role_ != RaftRole::candidate || granted_.contains(state_.context.self) ||
      !state_.is_vote_durable()) {
    return Result::open;
  }
  reset_timer();
  request_votes();
  return count(state_.context.self, {false, true, state_.marker.is_stale()});
}

}  // namespace rubus
