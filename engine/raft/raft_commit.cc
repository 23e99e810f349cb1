// What is certain: entries that a quorum has on its disks, and reads that no newer leader can
// contradict (thesis 3.6.2, 6.4).
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "engine/raft/raft_group.h"

namespace rubus {

template <class Value>
std::uint64_t RaftGroup::quorum_of(std::uint64_t own, const Value& value) const {
  std::array<std::uint64_t, members_max> reached{};
  std::size_t count = 0;
  if (membership().is_voter(context_.self)) {
    reached[count++] = own;
  }
  for (const FollowerProgress& each : followers_) {
    if (membership().is_voter(each.id)) {
      reached[count++] = each.is_counted ? value(each) : 0;
    }
  }
  return reached_by_quorum(std::span(reached).first(count));
}

void RaftGroup::advance_commit() {
  // Followers can commit without the leader's disk, but under load only one batch ahead of it.
  // Otherwise nothing would bound its write buffer, or slow publishers for its compaction.
  const bool is_bulk =
      commit_ > log_.durable() + 128 && uncommitted_before_ + uncommitted_behind_ >= (16U << 10U);
  if (is_bulk || (context_.is_memory_short && commit_ > log_.durable())) {
    return;
  }
  const std::uint64_t reached =
      quorum_of(log_.durable(), [](const FollowerProgress& each) { return each.match; });
  // Of an earlier term a quorum is not enough: a later leader may still lack it (figure 3.7).
  if (reached > commit_ && log_.term_at(reached) == term_) {
    commit_ = reached;
    forget_committed_bytes();
  }
}

// The size of what is not committed is known by two windows of the log instead of for each entry.
void RaftGroup::forget_committed_bytes() {
  while (commit_ >= uncommitted_mark_ && uncommitted_before_ + uncommitted_behind_ > 0) {
    uncommitted_before_ = std::exchange(uncommitted_behind_, 0);
    uncommitted_mark_ = log_.last().index;
  }
}

void RaftGroup::read(ReadTicket ticket) {
  if (role_ == RaftRole::leader) {
    reads_.push_back({ticket, 0, 0});
  } else {
    context_.news.emplace_back(ReadAnswered{id_, ticket, false, 0});
  }
}

// A quorum that answers a later Beat had no newer leader when the read came.
void RaftGroup::answer_reads() {
  if (reads_.empty() || commit_ < first_own_) {
    return;
  }
  const std::uint64_t next_round = round_ + 1;
  for (Read& each : reads_) {
    if (each.round == 0) {
      each.round = round_ = next_round;
      each.index = commit_;
      wants_beat_ = true;
    }
  }
  const std::uint64_t confirmed =
      quorum_of(round_, [](const FollowerProgress& each) { return each.round; });
  const auto open = std::find_if(reads_.begin(), reads_.end(),
                                 [confirmed](const Read& each) { return each.round > confirmed; });
  std::for_each(reads_.begin(), open, [this](const Read& each) {
    context_.news.emplace_back(ReadAnswered{id_, each.ticket, true, each.index});
  });
  reads_.erase(reads_.begin(), open);
}

void RaftGroup::drop_reads() {
  for (const Read& each : std::exchange(reads_, {})) {
    context_.news.emplace_back(ReadAnswered{id_, each.ticket, false, 0});
  }
}

void RaftGroup::apply_from(std::uint64_t index) {
  applied_ = std::min(applied_, index);
  applying_ = {};
  is_undone_ = false;
}

void RaftGroup::apply() {
  EntriesCommitted news{id_, {}};
  while (applied_ < commit_ && applying_.value == 0 && !is_undone_) {
    const RaftEntry* const entry = log_.find(applied_ + 1);
    if (entry == nullptr) {
      applying_ = {++tickets_};
      wish(ReadEntries{applying_, log_id_, applied_ + 1, commit_,
                       context_.settings.message_bytes_max});
      break;
    }
    ++applied_;
    if (!entry->is_own()) {
      news.entries.push_back(*entry);
    }
  }
  if (!news.entries.empty()) {
    context_.news.emplace_back(std::move(news));
  }
}

// Entries stay in memory for the application and for those who follow closely; whoever is away gets
// them from the disk later.
void RaftGroup::forget_needless() {
  std::uint64_t needed = applied_ + 1;
  for (const FollowerProgress& each : followers_) {
    if (is_there(each)) {
      needed = std::min(needed, each.match + 1);
    }
  }
  log_.trim(needed, context_.settings.cached_bytes_max / (context_.is_memory_short ? 64 : 1));
}

}  // namespace rubus
