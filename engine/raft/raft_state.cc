#include "engine/raft/raft_state.h"

#include "engine/base/text_number.h"

namespace rubus {

RaftState::RaftState(RaftContext& shared, GroupId group, LogId log_id)
    : context(shared),
      id(group),
      log(shared, group, log_id),
      random(shared.seed, "raft " + number_text(group.value)) {
  ensure(group.value != 0 && log_id.value != 0, "a group has an id and a log");
}

void RaftState::restore(const SaveVote& found) {
  term_ = found.term;
  vote_ = {found.vote};
  is_whole_ = found.is_whole;
  marker.restore(found.is_marked);
}

void RaftState::begin() {
  log.begin();
  if (log.tail().last().term > term_) {
    term_ = log.tail().last().term;
    vote_ = {};
  }
  saved_ = {term_, vote_};
}

void RaftState::set_vote(std::uint64_t term, MemberId vote) {
  ensure(term > term_ || (term == term_ && vote_.value == 0), "a member votes once in a term");
  term_ = term;
  vote_ = vote;
  save();
}

void RaftState::set_whole(bool is_whole) {
  is_whole_ = is_whole;
  save();
}

void RaftState::mark_repaired() {
  marker.mark_intact();
  if (!is_whole_) {
    set_whole(true);
    saved_.first = 0;  // the vote is unchanged, but no reply may leave before this is durable too
  }
}

void RaftState::on(const VoteDurable& durable) {
  saved_ = {durable.term, {durable.vote}};
  marker.on_saved(durable.is_marked);
}

void RaftState::update_marker() {
  if (marker.update(context, is_whole_)) {
    save();
  }
  if (context.is_memory_short && !marker.is_off()) {
    log.flush();  // unflushed entries are pinned in the cache
  }
}

std::optional<HeldEntries> RaftState::held_entries() const {
  // While a snapshot replaces the log, neither the cache nor the disk need have what was reported.
  if (marker.is_off() || marker.is_stale() || log.durable() == 0) {
    return std::nullopt;
  }
  // If the cache has a gap after the durable entries, nothing beyond them was reported.
  HeldEntries held{log.id(), term_, log.durable(), {}};
  while (const RaftEntry* const entry = log.tail().find(held.durable + held.entries.size() + 1)) {
    held.entries.push_back(*entry);
  }
  return held;
}

void RaftState::restore(HeldEntries held) {
  if (!marker.is_stale() || !is_whole_ || log.last_index() < held.durable) {
    return;
  }
  if (held.term > term_) {
    set_vote(held.term, {});  // a vote in that term was not durable, so nobody was told of it
  }
  log.restore_unflushed(std::move(held.entries));
  marker.mark_intact();
}

void RaftState::save() {
  const SaveVote request{log.id(), term_, vote_.value, is_whole_, marker.is_set()};
  std::vector<StoreWish>& requests = context.store->list;
  SaveVote* const last = requests.empty() ? nullptr : std::get_if<SaveVote>(&requests.back());
  if (last != nullptr && last->log == log.id()) {
    *last = request;
  } else {
    requests.emplace_back(request);
  }
}

bool RaftState::has_quorum_with_space() const {
  if (context.without_space.empty() || is_replicated_memory_log(log.id())) {
    return true;
  }
  const auto with_space = std::ranges::count_if(log.membership().voters, [this](MemberId voter) {
    return !context.without_space.contains(voter);
  });
  return static_cast<std::size_t>(with_space) >= log.membership().quorum();
}

}  // namespace rubus
