#include "engine/raft/replicator.h"

#include <array>

namespace rubus {

using ProgressState = FollowerProgress::State;

FollowerProgress* Replicator::find(MemberId member) {
  const auto found = std::ranges::find(followers_, member, &FollowerProgress::id);
  return found == followers_.end() ? nullptr : &*found;
}

void Replicator::update_members() {
  const Membership& members = log_.membership();
  SortedSet<MemberId> others(members.voters.begin(), members.voters.end());
  others.insert(members.learners.begin(), members.learners.end());
  others.erase(context_.self);
  std::vector<FollowerProgress> updated;
  for (const MemberId member : others) {
    FollowerProgress* const known = find(member);
    updated.push_back(known != nullptr ? std::move(*known)
                                       : FollowerProgress(member, log_.last_index(), context_.now));
  }
  followers_ = std::move(updated);
}

std::uint64_t Replicator::quorum_of(std::uint64_t own,
                                    std::uint64_t FollowerProgress::*field) const {
  std::array<std::uint64_t, members_max> reached{own};
  std::size_t count = state_.is_voter() ? 1 : 0;
  for (const FollowerProgress& each : followers_) {
    if (log_.membership().is_voter(each.id)) {
      reached[count++] = each.is_counted ? each.*field : 0;
    }
  }
  return reached_by_quorum(std::span(reached).first(count));
}

void Replicator::on(MemberId from, const AppendReply& reply) {
  FollowerProgress* const follower = find(from);
  if (follower == nullptr) {
    return;
  }
  follower->heard = context_.now;
  follower->is_counted = reply.is_counted;
  if (reply.is_refused) {
    on_rejected(*follower, reply);
    return;
  }
  if (std::max(reply.index, reply.held) > log_.last_index()) {
    return;  // no follower can have more of this log than its leader
  }
  follower->note_match(reply.index, context_.now);
  if (reply.held > reply.index) {
    follower->note_held(reply.held);
  }
  if (follower->state == ProgressState::probing ||
      (follower->state == ProgressState::snapshot &&
       follower->match >= follower->snapshot.at.index)) {
    follower->change(ProgressState::streaming, follower->match + 1);
  }
  if (!follower->has_caught_up && follower->match >= follower->round_end) {
    follower->end_round(log_.last_index(), context_);
  }
}

// Both sides skip whole terms, so that a few probes find where the logs match.
void Replicator::on_rejected(FollowerProgress& from, const AppendReply& reply) {
  const bool is_probing = from.state == ProgressState::probing;
  const bool answers_probe = is_probing && reply.index == from.next - 1;
  if (!from.is_counted || (answers_probe && reply.index == from.match)) {
    // It lost entries that it had acknowledged, whether it knows that or not.
    from.lose_match(log_.last_index(), context_.now);
  }
  const bool is_stale =
      is_probing ? !answers_probe : reply.index <= std::max(from.match, from.abandoned_until);
  if (from.state == ProgressState::snapshot || is_stale) {
    return;
  }
  if (!is_probing) {
    from.abandoned_until = from.next - 1;
  }
  if (reply.index <= log_.tail().base().index) {
    begin_snapshot(from);
    return;
  }
  const std::uint64_t limit = std::min(reply.hint.index, reply.index - 1);
  from.change(ProgressState::probing, log_.tail().last_at_most(limit, reply.hint.term).index + 1);
}

void Replicator::on(MemberId from, const BeatReply& reply, std::uint64_t current_round) {
  if (FollowerProgress* const follower = find(from)) {
    follower->heard = context_.now;
    follower->round = std::max(follower->round, std::min(reply.round, current_round));
    if (reply.is_behind && follower->state == ProgressState::streaming && !follower->is_waiting()) {
      follower->change(ProgressState::probing, follower->next);
    }
  }
}

void Replicator::replicate(const ReplicationMode& mode, const Beat* heartbeat) {
  mode_ = mode;
  for (FollowerProgress& to : followers_) {
    while (to.may_send(context_.settings) &&
           (to.state == ProgressState::probing || to.next <= mode.released) &&
           send_from_cache(to)) {
    }
    if (heartbeat != nullptr) {
      state_.send(to.id, *heartbeat);
    }
  }
}

// Returns false if the entries have to be read from the store, or a snapshot replaces them.
bool Replicator::send_from_cache(FollowerProgress& to) {
  if (to.next <= std::max(log_.tail().base().index, log_.corrupt())) {
    begin_snapshot(to);
    return false;
  }
  const RaftSettings& settings = context_.settings;
  std::vector<RaftEntry> entries;
  std::uint64_t bytes = 0;
  while (bytes < settings.message_bytes_max && entries.size() < settings.message_entries_max) {
    const RaftEntry* const entry = log_.tail().find(to.next + entries.size());
    if (entry == nullptr) {
      break;
    }
    if (entries.empty()) {
      entries.reserve(
          std::min<std::uint64_t>(log_.last_index() + 1 - to.next, settings.message_entries_max));
    }
    bytes += entry->size() + raft_entry_overhead;
    entries.push_back(*entry);
  }
  if (entries.empty() && to.next <= log_.last_index()) {
    // No checkpoint can replace an uncommitted entry.
    to.reading = log_.read(to.next, log_.last_index(), to.next > log_.committed());
    return false;
  }
  send(to, std::move(entries));
  return true;
}

void Replicator::on(EntriesRead& read) {
  const auto to = std::ranges::find(followers_, read.ticket, &FollowerProgress::reading);
  if (to == followers_.end()) {
    return;
  }
  to->reading = {};
  log_.note_corrupt(read.damaged);
  if (read.entries.empty() || read.entries.front().index != to->next ||
      to->next <= log_.tail().base().index) {
    begin_snapshot(*to);
    return;
  }
  std::vector<RaftEntry> entries;
  entries.reserve(read.entries.size());
  for (StoredEntry& each : read.entries) {
    entries.push_back({{each.term, each.index}, each.sequence, {}, std::move(each.bytes)});
  }
  send(*to, std::move(entries));
}

void Replicator::send(FollowerProgress& to, std::vector<RaftEntry> entries) {
  const LogPosition before = log_.tail().at(to.next - 1);
  const bool is_lazy = may_flush_lazily(to);
  std::uint64_t bytes = 0;
  for (RaftEntry& entry : entries) {
    bytes += entry.size() + raft_entry_overhead;
    if (entry.is_urgent && is_lazy && entry.sequence != 0) {
      entry.is_urgent = false;
      to.lazy_until = entry.at.index;
      to.needs_hurry = true;
    } else if (entry.is_urgent) {
      to.needs_hurry = false;
    }
  }
  to.note_sent(before.index + entries.size(), bytes, context_.now);
  to.note_size(bytes, context_);
  state_.send(to.id, AppendRequest{before, log_.committed(), std::move(entries), mode_.wants_held});
}

// The follower flushes, and its reply shows whether anything was lost.
void Replicator::send_empty(const FollowerProgress& to) {
  state_.send(to.id,
              AppendRequest{log_.tail().at(to.next - 1), log_.committed(), {}, mode_.wants_held});
}

bool Replicator::can_commit_promptly(const FollowerProgress& follower) const {
  return follower.state == ProgressState::streaming && follower.next > log_.committed() &&
         follower.is_counted && !follower.is_window_half_full(context_.settings) &&
         follower.is_reachable(context_) && log_.membership().is_voter(follower.id) &&
         !context_.without_space.contains(follower.id);
}

// Groups share a server's journal, so all of them prefer the same followers: the lowest ids.
bool Replicator::may_flush_lazily(const FollowerProgress& follower) const {
  if (mode_.lazy == ReplicationMode::Lazy::all) {
    return !follower.is_window_half_full(context_.settings);
  }
  if (mode_.lazy == ReplicationMode::Lazy::none || !can_commit_promptly(follower)) {
    return false;
  }
  const auto is_preferred = [&](const FollowerProgress& other) {
    return std::pair(other.overdue_at, other.id) < std::pair(follower.overdue_at, follower.id) &&
           can_commit_promptly(other);
  };
  const bool counts_own_disk = state_.is_voter() && log_.durable() >= log_.committed();
  const auto eager = std::ranges::count_if(followers_, is_preferred) + (counts_own_disk ? 1 : 0);
  return static_cast<std::size_t>(eager) >= log_.membership().quorum();
}

bool Replicator::has_lazy_follower() const {
  return std::ranges::any_of(followers_, [](const FollowerProgress& each) {
    return each.needs_hurry && each.lazy_until > each.match;
  });
}

void Replicator::hurry_lazy_followers() {
  for (FollowerProgress& each : followers_) {
    if (std::exchange(each.needs_hurry, false) && each.lazy_until > each.match &&
        each.state == ProgressState::streaming && each.next > log_.tail().base().index) {
      send_empty(each);
    }
  }
}

void Replicator::demote_overdue(std::uint64_t index) {
  for (FollowerProgress& each : followers_) {
    if (each.match < index && !each.needs_hurry) {
      each.overdue_at = context_.now;
    }
  }
}

Instant Replicator::retry_at() const {
  Instant at = Instant::never();
  for (const FollowerProgress& each : followers_) {
    at = each.is_waiting() ? std::min(at, each.sent + context_.settings.retry_interval) : at;
  }
  return at;
}

void Replicator::retry_unanswered() {
  for (FollowerProgress& each : followers_) {
    if (each.is_waiting() && context_.now >= each.sent + context_.settings.retry_interval) {
      retry(each);
    }
  }
}

void Replicator::retry(FollowerProgress& to) {
  to.sent = context_.now;
  to.abandoned_until = 0;
  if (to.may_be_in_transit(context_)) {
    return;
  }
  // A full follower cannot reach a purge that comes after messages. A snapshot skips them.
  const bool is_stuck = to.next <= log_.checkpoint().at.index &&
                        context_.without_space.contains(to.id) && to.is_reachable(context_);
  if (to.state == ProgressState::snapshot) {
    context_.news.emplace_back(SnapshotWanted{state_.id, to.id, to.snapshot.at, to.offset});
  } else if (to.state == ProgressState::probing ? is_stuck : to.next <= log_.tail().base().index) {
    begin_snapshot(to);
  } else if (to.state == ProgressState::probing) {
    to.is_asked = false;
  } else {
    send_empty(to);
  }
}

void Replicator::begin_snapshot(FollowerProgress& to) {
  const Snapshot& checkpoint = log_.checkpoint();
  if (checkpoint.at.index < log_.corrupt()) {
    to.change(ProgressState::probing, to.next);
    context_.news.emplace_back(CheckpointNeeded{state_.id});
  } else if (checkpoint.at.index != 0) {
    to.change(ProgressState::snapshot, to.next);
    to.snapshot = checkpoint;
    to.offset = 0;
    state_.report(RaftEventKind::snapshot_started, to.id).index = checkpoint.at.index;
    context_.news.emplace_back(SnapshotWanted{state_.id, to.id, checkpoint.at, 0});
  } else {
    return;  // the log is complete, so the next reply finds the match
  }
  to.is_asked = true;  // retry() repeats either request
  to.sent = context_.now;
}

void Replicator::send_snapshot(MemberId to, LogPosition at, std::uint64_t offset, Slice bytes,
                               bool is_last) {
  FollowerProgress* const follower = find(to);
  if (follower == nullptr || follower->state != ProgressState::snapshot) {
    return;
  }
  if (at != follower->snapshot.at && at == log_.checkpoint().at) {
    follower->snapshot = log_.checkpoint();  // the older one is gone
    follower->offset = 0;
  }
  // A first piece is sent in any case: the follower may have confirmed the last one and then lost
  // the snapshot in a crash. Its reply tells where it is.
  if (at == follower->snapshot.at && (offset == follower->offset || offset == 0)) {
    follower->sent = context_.now;
    follower->note_size(bytes.size(), context_);
    state_.send(to, SnapshotPiece{follower->snapshot, offset, is_last, std::move(bytes)});
  }
}

void Replicator::on(MemberId from, const SnapshotReply& reply) {
  FollowerProgress* const follower = find(from);
  if (follower != nullptr && follower->state == ProgressState::snapshot &&
      follower->snapshot.at.index == reply.index && follower->offset != reply.offset) {
    follower->heard = follower->sent = context_.now;
    follower->offset = reply.offset;
    context_.news.emplace_back(
        SnapshotWanted{state_.id, from, follower->snapshot.at, reply.offset});
  }
}

}  // namespace rubus
