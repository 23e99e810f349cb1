#include "tests/engine/raft/raft_judge.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "engine/base/checksum.h"
#include "engine/base/packed.h"
#include "tests/engine/raft/raft_world.h"

namespace rubus::raft_test {

namespace {

std::string name(const Member& member) { return "member " + std::to_string(member.id.value); }

std::string place(std::uint64_t index, std::uint64_t term) {
  return "entry " + std::to_string(index) + " of term " + std::to_string(term);
}

std::optional<Membership> membership_in(const std::string& bytes) {
  PackReader reader(bytes);
  const bool is_own = !bytes.empty() && reader.byte() == 0;
  return is_own && reader.byte() == 2 ? read_membership(reader) : std::nullopt;
}

// On a disk that knows what its member promised. Who joins without a log does not.
bool is_whole(Member& member) {
  const SaveVote& vote = member.store.disk(RaftWorld::log).vote;
  return vote.is_whole && (vote.term > 0 || !member.joins);
}

}  // namespace

// ---- logs match (figure 3.2) --------------------------------------------------------------------

// Whoever writes an entry writes the same bytes behind the same entry: by induction logs that share
// one entry share all before it.
void RaftJudge::look_at_entry(const AppendEntry& entry, const std::string& bytes,
                              std::uint64_t term_before) {
  const std::uint64_t hash = hash_of(bytes) ^ entry.sequence;
  const auto [found, is_new] =
      written_.try_emplace({entry.index, entry.term}, Written{term_before, hash});
  if (!is_new && (found->second.hash != hash || found->second.term_before != term_before)) {
    complain("logs do not match: " + place(entry.index, entry.term) + " is two");
  }
}

void RaftJudge::look_at(const Member& member, const StoreWishes& wishes, const KeptLog& log) {
  // What a checkpoint stands for may still lie there in an older form.
  const auto known_term = [&log](std::uint64_t index) {
    const KeptEntry* const entry = index > log.checkpoint ? log.find(index) : nullptr;
    return entry == nullptr ? std::nullopt : std::optional(entry->term);
  };
  std::uint64_t last = log.last();
  std::optional<std::uint64_t> term = last == 0 ? 0 : known_term(last);
  for (const StoreWish& wish : wishes.list) {
    if (const auto* const cut = std::get_if<DropSuffix>(&wish)) {
      for (std::uint64_t at = cut->after + 1; at <= std::min<std::uint64_t>(last, committed());
           ++at) {
        const KeptEntry* const entry = log.find(at);
        // A leader of an earlier term than the one that committed it may have lacked it.
        const bool is_certain = committed_in_[at - 1] <= member.group->term();
        if (entry != nullptr && entry->term == history_[at - 1] && is_certain) {
          complain(name(member) + " cut off the committed " + place(at, entry->term));
        }
      }
      last = cut->after;
      term = known_term(last);
    } else if (const auto* const saved = std::get_if<SaveCheckpoint>(&wish)) {
      term = saved->index < last ? term : std::nullopt;
    } else if (const auto* const entry = std::get_if<AppendEntry>(&wish)) {
      const std::string bytes =
          wishes.text.substr(entry->text_at, entry->text_size) + std::string(entry->body.view());
      if (term.has_value()) {
        look_at_entry(*entry, bytes, *term);
      }
      if (const std::optional<Membership> membership = membership_in(bytes)) {
        memberships_[{entry->index, entry->term}] = *membership;
      }
      last = entry->index;
      term = entry->term;
    }
  }
}

// ---- promises -----------------------------------------------------------------------------------

void RaftJudge::look_at(const Member& member, const RaftLetter& letter, const KeptLog& disk) {
  const std::uint64_t term = letter.message.term;
  if (const auto* const vote = std::get_if<VoteReply>(&letter.message.body)) {
    if (vote->is_trial || !vote->is_granted) {
      return;
    }
    const auto [found, is_new] = votes_.try_emplace({member.id.value, term}, letter.to.value);
    if (!is_new && found->second != letter.to.value) {
      complain(name(member) + " votes twice in term " + std::to_string(term));
    }
    if (disk.vote.term != term || disk.vote.vote != letter.to.value) {
      complain(name(member) + " tells of a vote that is not durable");
    }
    const auto owed = owed_.find(member.id.value);
    if (owed != owed_.end() && owed->second > 0 &&
        !disk.has(owed->second, history_[owed->second - 1])) {
      complain(name(member) + " lost its log and votes before it has " +
               place(owed->second, history_[owed->second - 1]) + " again");
    }
  } else if (const auto* const reply = std::get_if<AppendReply>(&letter.message.body)) {
    const LogTail& log = member.group->log();
    const bool is_promise =
        !reply->is_refused && reply->is_counted && reply->index > log.base().index;
    if (is_promise && !disk.has(reply->index, log.term_at(reply->index))) {
      complain(name(member) + " acknowledges " + place(reply->index, log.term_at(reply->index)) +
               ", which is not on its disk");
    }
    if (reply->held > reply->index && (!disk.vote.is_marked || member.group->is_stale())) {
      complain(name(member) + " reports entries in memory without a marker, or while it is stale");
    }
  }
}

void RaftJudge::note_loss(const Member& member, const KeptLog& disk, bool has_votes) {
  const std::uint64_t id = member.id.value;
  std::uint64_t& owed = owed_[id];
  owed = std::min<std::uint64_t>(disk.last(), committed());
  while (owed > 0 && !disk.has(owed, history_[owed - 1])) {
    --owed;
  }
  if (!has_votes) {
    std::erase_if(votes_, [id](const auto& each) { return each.first.first == id; });
  }
}

// ---- after a step -------------------------------------------------------------------------------

// What is committed must be there to stay: if everybody lost power now, nobody without it could
// win. This sees figure 3.7 when the entry is committed too early, not when it is lost much later.
void RaftJudge::look_at_future(std::uint64_t index, const Membership& members, const Members& all) {
  const std::uint64_t term = history_[index - 1];
  const auto disk = [&all](MemberId id) -> const KeptLog& {
    return all[id.value - 1]->store.disk(RaftWorld::log);
  };
  const auto may_vote = [&all](MemberId id) { return is_whole(*all[id.value - 1]); };
  const auto position = [this, &disk](MemberId id) {
    const KeptLog& log = disk(id);
    const KeptEntry* const last = log.last() > log.checkpoint ? log.find(log.last()) : nullptr;
    const std::uint64_t known =
        log.last() == 0 ? 0 : history_[std::min<std::uint64_t>(log.last(), history_.size()) - 1];
    return LogPosition{last == nullptr ? known : last->term, log.last()};
  };
  for (const MemberId candidate : members.voters) {
    if (!may_vote(candidate) || disk(candidate).has(index, term)) {
      continue;
    }
    const auto votes = std::count_if(
        members.voters.begin(), members.voters.end(),
        [&](MemberId voter) { return may_vote(voter) && position(voter) <= position(candidate); });
    if (static_cast<std::size_t>(votes) >= members.quorum()) {
      complain("member " + std::to_string(candidate.value) + " could lead without the committed " +
               place(index, term));
    }
  }
}

bool RaftJudge::is_on_quorum_disks(std::uint64_t index, const Membership& members,
                                   const Members& all) const {
  const auto count = std::ranges::count_if(members.voters, [&](MemberId id) {
    const KeptLog& log = all[id.value - 1]->store.disk(RaftWorld::log);
    const bool had_it = !log.vote.is_whole && log.was_damaged;
    return had_it || log.has(index, history_[index - 1]);
  });
  return static_cast<std::size_t>(count) >= members.quorum();
}

bool RaftJudge::has_history(const RaftGroup& group, std::uint64_t index) const {
  return index <= group.log().base().index || group.log().has({history_[index - 1], index});
}

void RaftJudge::look_at_memory_commit(const Member& member, std::uint64_t index,
                                      const Members& all) {
  const KeptEntry* const entry = all[member.id.value - 1]->store.now(RaftWorld::log).find(index);
  if (!allows_memory_commits || (entry != nullptr && entry->sequence == 0)) {
    complain(place(index, history_[index - 1]) + " is committed but not on a quorum's disks");
  }
  holders_ = member.group->membership();
  look_at_holders(all);
  if (index > on_disks_ + member.context->settings.memory_commit_entries_max) {
    complain("commits from memory run too far ahead of the disks");
  }
}

void RaftJudge::look_at_holders(const Members& all) {
  const std::uint64_t last = committed();
  while (on_disks_ < last && is_on_quorum_disks(on_disks_ + 1, holders_, all)) {
    ++on_disks_;
  }
  const auto holds_last = [&](MemberId id) {
    Member& each = *all[id.value - 1];
    const KeptLog& disk = each.store.disk(RaftWorld::log);
    return disk.has(last, history_[last - 1]) ||
           (disk.vote.is_marked &&
            (!each.is_up() || each.group->is_stale() || has_history(*each.group, last)));
  };
  if (on_disks_ < last && static_cast<std::size_t>(std::ranges::count_if(
                              holders_.voters, holds_last)) <= holders_.quorum()) {
    complain("too few members hold the committed " + place(last, history_[last - 1]));
  }
}

// The history becomes the part of it that the new leader has.
void RaftJudge::look_at_loss(const Member& member, const Members& all) {
  const Membership& members = member.group->membership();
  const auto lost = std::ranges::count_if(
      members.voters, [&all](MemberId id) { return all[id.value - 1]->lost_memory; });
  if (static_cast<std::size_t>(lost) <= members.quorum()) {
    complain(name(member) + " declares a loss although only " + std::to_string(lost) +
             " members lost their memory");
  }
  while (committed() > on_disks_ && !has_history(*member.group, committed())) {
    history_.pop_back();
    committed_in_.pop_back();
  }
  states_.erase(states_.upper_bound(committed()), states_.end());
}

void RaftJudge::extend_history(const Member& member, const Members& all) {
  const RaftGroup& group = *member.group;
  std::uint64_t& seen = commits_[member.id.value];
  if (starts_[member.id.value] != member.starts) {
    starts_[member.id.value] = member.starts;
    seen = 0;
  }
  if (group.commit() < seen) {
    complain(name(member) + " takes back what it called committed");
  }
  for (std::uint64_t index = std::max(seen, group.log().base().index) + 1; index <= group.commit();
       ++index) {
    const std::uint64_t term = group.log().term_at(index);
    if (index <= history_.size()) {
      if (history_[index - 1] != term) {
        complain(name(member) + " has another committed " + place(index, term));
      }
      continue;
    }
    if (index != history_.size() + 1) {
      return;  // known by a snapshot only: another member has told the entries before
    }
    history_.push_back(term);
    committed_in_.push_back(group.term());
    if (is_on_quorum_disks(index, group.membership(), all)) {
      on_disks_ = index;
      look_at_future(index, group.membership(), all);
    } else {
      look_at_memory_commit(member, index, all);
    }
  }
  seen = group.commit();
}

// What a member takes for true of others, its disk and its log.
void RaftJudge::look_at_beliefs(const Member& member, const KeptLog& disk) {
  const RaftGroup& group = *member.group;
  const LogTail& log = group.log();
  const auto leader = leaders_.find(group.term());
  if (group.leader().value != 0 &&
      (leader == leaders_.end() || leader->second != group.leader().value)) {
    complain(name(member) + " obeys member " + std::to_string(group.leader().value) +
             ", which does not lead term " + std::to_string(group.term()));
  }
  const std::uint64_t durable = log.durable();
  if (durable > log.base().index && !disk.has(durable, log.term_at(durable))) {
    complain(name(member) + " believes " + place(durable, log.term_at(durable)) +
             " to be on its disk");
  }
  const auto newest =
      std::find_if(memberships_.rbegin(), memberships_.rend(), [&log](const auto& each) {
        const auto [index, term] = each.first;
        return index > log.base().index && log.has({term, index});
      });
  if (newest != memberships_.rend() && !(newest->second == group.membership())) {
    complain(name(member) + " goes by other members than its log says");
  }
}

void RaftJudge::look_at(const Member& member, const Members& all) {
  const RaftGroup& group = *member.group;
  if (group.has_declared_loss() && !leaders_.contains(group.term())) {
    look_at_loss(member, all);
  }
  extend_history(member, all);
  look_at_holders(all);
  const std::uint64_t last = on_disks_;
  if (group.role() == RaftRole::leader) {
    const auto [found, is_new] = leaders_.try_emplace(group.term(), member.id.value);
    if (found->second != member.id.value) {
      complain("term " + std::to_string(group.term()) + " has two leaders");
    }
    // Whoever was elected late may lack what leaders of later terms have committed by now.
    const auto end = std::lower_bound(committed_in_.begin(), committed_in_.end(), group.term());
    const auto before = static_cast<std::uint64_t>(end - committed_in_.begin());
    if (is_new && before > 0 && !has_history(group, before)) {
      complain(name(member) + " leads without the committed " +
               place(before, history_[before - 1]));
    }
  }
  look_at_beliefs(member, all[member.id.value - 1]->store.disk(RaftWorld::log));
  // Some log of every quorum has it: fewer than a quorum lack it.
  if (last == 0 || group.role() != RaftRole::leader || group.commit() != last) {
    return;
  }
  const std::vector<MemberId>& voters = group.membership().voters;
  const auto lacks_it = [&](MemberId id) {
    const KeptLog& log = all[id.value - 1]->store.disk(RaftWorld::log);
    return is_whole(*all[id.value - 1]) && !log.has(last, history_[last - 1]);
  };
  if (static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), lacks_it)) >=
      group.membership().quorum()) {
    complain("a quorum forgot the committed " + place(last, history_[last - 1]));
  }
}

void RaftJudge::look_at_state(const Member& member, std::uint64_t index, std::uint64_t state) {
  const auto [found, is_new] = states_.try_emplace(index, state);
  if (found->second != state) {
    complain(name(member) + " has applied something else up to entry " + std::to_string(index));
  }
}

}  // namespace rubus::raft_test
