// What a follower makes of its leader's words (thesis 3.5; backtracking as in 5.3 of the paper).
#include <algorithm>
#include <utility>
#include <variant>

#include "engine/raft/own_entry.h"
#include "engine/raft/raft_group.h"

namespace rubus {

// Somebody was away and still believes to lead.
void RaftGroup::on_stale(MemberId from, const RaftBody& body) {
  if (std::holds_alternative<AppendRequest>(body) || std::holds_alternative<Beat>(body) ||
      std::holds_alternative<SnapshotPiece>(body)) {
    send(from, AppendReply{0, true, {}, is_whole_});
  }
}

// A term has one leader; a second one is a liar.
bool RaftGroup::follow(MemberId leader) {
  if (role_ == RaftRole::leader || (leader_.value != 0 && leader_ != leader)) {
    return false;
  }
  if (role_ != RaftRole::follower || leader_ != leader) {
    become_follower(leader);
    report(RaftEventKind::following, leader);
  }
  quiet_since_ = std::max(quiet_since_, context_.now);
  return true;
}

void RaftGroup::on(MemberId from, AppendRequest& request) {
  if (!follow(from) || !is_sound(request)) {
    return;
  }
  LogPosition before = request.before;
  std::uint64_t last = before.index + request.entries.size();
  // Whatever is committed is in the log of every later leader: it needs no second look.
  if (before.index < commit_) {
    const std::uint64_t known =
        std::min<std::uint64_t>(commit_ - before.index, request.entries.size());
    request.entries.erase(request.entries.begin(),
                          request.entries.begin() + static_cast<std::ptrdiff_t>(known));
    before = log_.at(commit_);
  }
  if (!request.entries.empty() && request.entries.front().at.term < before.term) {
    return;  // contradicts what is committed
  }
  if (!log_.has(before)) {
    refuse(before);
    return;
  }
  // A follower with a slow disk must not buffer a full window for each of many groups. A trickle
  // still gets through.
  const bool is_backlogged =
      context_.is_memory_short && log_.durable() < log_.last().index &&
      (log_.last().index - log_.durable() > 64 || request.entries.size() > 16 ||
       std::any_of(request.entries.begin(), request.entries.end(),
                   [](const RaftEntry& entry) { return entry.size() > 4096; }));
  if (const std::size_t storable = is_backlogged ? 0 : count_storable(request);
      storable < request.entries.size()) {
    request.entries.resize(storable);
    last = before.index + storable;
    if (storable == 0) {
      // No reply: it would make the leader send the same entries again at once.
      matched_ = std::max(matched_, last);
      learn_commit(request.commit);
      return;
    }
  }
  take(request.entries);
  matched_ = std::max({matched_, before.index, last});
  learn_commit(request.commit);
}

// A full follower stops at the first message, unless the group cannot commit without it. Then the
// leader admits no more messages, and a purge may be waiting after the uncommitted ones.
std::size_t RaftGroup::count_storable(const AppendRequest& request) const {
  if (can_store_messages()) {
    return request.entries.size();
  }
  const bool is_needed = request.commit <= log_.last().index && !has_quorum_with_space();
  const auto end = std::ranges::find_if(request.entries, [&](const RaftEntry& entry) {
    return !log_.has(entry.at) &&
           (context_.space_left == SpaceLeft::none || (entry.sequence != 0 && !is_needed));
  });
  return static_cast<std::size_t>(end - request.entries.begin());
}

bool RaftGroup::is_sound(const AppendRequest& request) const {
  LogPosition previous = request.before;
  if (previous.index > index_max - request.entries.size()) {
    return false;
  }
  for (const RaftEntry& entry : request.entries) {
    if (entry.at.index != previous.index + 1 || entry.at.term < previous.term ||
        entry.at.term > term_ || (entry.is_own() && !read_own_entry(entry).has_value())) {
      return false;
    }
    previous = entry.at;
  }
  return true;
}

void RaftGroup::refuse(LogPosition before) {
  const LogPosition hint = log_.last_at_most(before.index, before.term);
  send(leader_, AppendReply{before.index, true, hint, is_whole_});
}

// Their first follows on an entry that both have.
void RaftGroup::take(std::vector<RaftEntry>& entries) {
  const auto fresh = std::find_if(entries.begin(), entries.end(),
                                  [this](const RaftEntry& entry) { return !log_.has(entry.at); });
  if (fresh == entries.end()) {
    owes_answer_ = true;
    return;
  }
  if (fresh->at.index <= log_.last().index) {
    cut(fresh->at.index - 1);
  }
  std::for_each(fresh, entries.end(), [this](RaftEntry& entry) { append(std::move(entry)); });
}

void RaftGroup::on(MemberId from, const Beat& beat) {
  if (follow(from)) {
    learn_commit(beat.commit);
    const bool is_behind = beat.commit > matched_;
    if (beat.round != 0 || is_behind) {
      send(from, BeatReply{beat.round, is_behind});
    }
  }
}

void RaftGroup::learn_commit(std::uint64_t index) {
  commit_ = std::max(commit_, std::min(index, matched_));
  leader_commit_ = index;
  told_at_ = context_.now;
}

// Only what is durable is acknowledged; what follows of it is told as it becomes so.
void RaftGroup::answer_leader() {
  const std::uint64_t ready = std::min(matched_, log_.durable());
  if (leader_.value != 0 && is_vote_durable() && (owes_answer_ || ready > answered_)) {
    owes_answer_ = false;
    answered_ = ready;
    send(leader_, AppendReply{ready, false, {}, is_whole_});
  }
}

}  // namespace rubus
