#include "engine/raft/raft_log.h"

#include <algorithm>

#include "engine/raft/own_entry.h"

namespace rubus {

bool RaftLog::restore(std::uint64_t checkpoint, std::string_view state) {
  PackReader reader(state);
  const std::uint64_t term = reader.number();
  std::optional<Membership> members = read_membership(reader);
  if (!members.has_value()) {
    return false;
  }
  checkpoint_ = {{term, checkpoint}, std::move(*members)};
  tail_.restart(checkpoint_.at);
  memberships_.restart(checkpoint, checkpoint_.membership);
  committed_ = applied_ = checkpoint;
  return true;
}

bool RaftLog::restore(const StoredEntry& stored) {
  const bool is_valid = stored.index == last_index() + 1 && stored.term >= tail_.last().term &&
                        add({{stored.term, stored.index}, stored.sequence, {}, stored.bytes});
  tail_.trim(0, context_.settings.cached_bytes_max);
  return is_valid;
}

// Returns false for a malformed entry of Raft's own.
bool RaftLog::add(RaftEntry entry) {
  if (entry.is_own()) {
    std::optional<OwnEntry> own = read_own_entry(entry);
    if (!own.has_value()) {
      return false;
    }
    if (own->membership.has_value()) {
      memberships_.append(entry.at.index, std::move(*own->membership));
    }
  }
  tail_.append(std::move(entry));
  return true;
}

void RaftLog::write(const RaftEntry& entry, std::string_view text, bool is_urgent) const {
  auto& request =
      std::get<AppendEntry>(context_.store->list.emplace_back(std::in_place_type<AppendEntry>));
  request.log = id_;
  request.index = entry.at.index;
  request.term = entry.at.term;
  request.sequence = entry.sequence;
  request.text_at = static_cast<std::uint32_t>(context_.store->text.size());
  request.text_size = static_cast<std::uint32_t>(text.size());
  request.body = entry.body;
  request.is_urgent = is_urgent;
  if (!text.empty()) {
    context_.store->text.append(text);
  }
}

void RaftLog::append(RaftEntry entry) {
  write(entry, entry.text.view(), entry.is_urgent);
  const bool is_valid = add(std::move(entry));
  ensure(is_valid, "Raft's own entries are validated before they are appended");
}

void RaftLog::append_applied(RaftEntry entry, std::string_view text, bool is_cached, bool is_held) {
  ensure(applied_ == last_index(), "a leader proposes only after it has applied its whole log");
  write(entry, text, entry.is_urgent && !is_held);
  if (is_cached) {
    entry.text = context_.keep(text);
    const bool is_valid = add(std::move(entry));
    ensure(is_valid, "an application's entry does not begin with a zero byte");
  } else {
    tail_.append(std::move(entry));
    tail_.trim(index_max, 0);
  }
  ++applied_;
}

void RaftLog::truncate(std::uint64_t after) {
  ensure(after >= committed_, "committed entries are never truncated");
  tail_.cut(after);
  memberships_.cut(after);
  context_.store->list.emplace_back(DropSuffix{id_, after, ++truncations_});
  if (applied_ > after) {
    applied_ = after;
    is_paused_ = true;
    context_.news.emplace_back(EntriesUndone{group_, after});
  }
}

void RaftLog::on(const EntriesDurable& durable) {
  // A write from before a truncation says nothing about the entries that are there now.
  if (durable.cuts == truncations_) {
    tail_.set_durable(durable.index);
  }
}

void RaftLog::commit_to(std::uint64_t index) {
  ensure(index <= last_index(), "only entries in the log are committed");
  committed_ = std::max(committed_, index);
}

ReadTicket RaftLog::read(std::uint64_t first, std::uint64_t last, bool is_vital) {
  const ReadTicket ticket{++tickets_};
  last = std::min(last, first + context_.settings.message_entries_max - 1);
  context_.store->list.emplace_back(
      ReadEntries{ticket, id_, first, last, context_.settings.message_bytes_max, is_vital});
  return ticket;
}

void RaftLog::trim_cache(std::uint64_t needed, bool keeps_unflushed) {
  tail_.trim(std::min(needed, applied_ + 1),
             context_.settings.cached_bytes_max / (context_.is_memory_short ? 64 : 1),
             keeps_unflushed ? durable() : index_max);
}

void RaftLog::restore_unflushed(std::vector<RaftEntry> entries) {
  for (RaftEntry& entry : entries) {
    if (entry.at.index > committed_ && !tail_.has(entry.at)) {
      if (entry.at.index <= last_index()) {
        truncate(entry.at.index - 1);
      }
      append(std::move(entry));
    }
  }
}

void RaftLog::apply() {
  EntriesCommitted news{group_, {}};
  while (applied_ < committed_ && applying_.value == 0 && !is_paused_ && applicable_ > 0) {
    const RaftEntry* const entry = tail_.find(applied_ + 1);
    if (entry == nullptr) {
      applying_ = read(applied_ + 1, applied_ + std::min(committed_ - applied_, applicable_), true);
      break;
    }
    if (news.entries.empty()) {
      news.entries.reserve(std::min(committed_ - applied_, applicable_));
    }
    ++applied_;
    if (!entry->is_own()) {
      --applicable_;
      news.entries.push_back(*entry);
    }
  }
  if (!news.entries.empty()) {
    context_.news.emplace_back(std::move(news));
  }
}

bool RaftLog::apply(EntriesRead& read) {
  if (read.ticket != applying_) {
    return false;
  }
  applying_ = {};
  EntriesCommitted news{group_, {}};
  for (StoredEntry& each : read.entries) {
    RaftEntry entry{{each.term, each.index}, each.sequence, {}, std::move(each.bytes), true};
    if (entry.at.index == applied_ + 1 && applied_ < committed_ && applicable_ > 0) {
      ++applied_;
      if (!entry.is_own()) {
        --applicable_;
        news.entries.push_back(std::move(entry));
      }
    }
  }
  if (!news.entries.empty()) {
    context_.news.emplace_back(std::move(news));
  }
  return true;
}

void RaftLog::pause_applying() {
  is_paused_ = true;
  applying_ = {};  // a read under way continues the state that is being discarded
}

void RaftLog::apply_from(std::uint64_t index) {
  applied_ = std::min(applied_, index);
  applying_ = {};
  is_paused_ = false;
}

void RaftLog::write_state(std::string& bytes, std::uint64_t index) const {
  PackWriter writer(bytes);
  writer.number(tail_.term_at(index));
  rubus::write(writer, memberships_.at(index));
  writer.number(group_.value);  // an adopted log's id does not tell its group
}

// The entries between the last two checkpoints stay available for followers that lag a little.
void RaftLog::on_checkpoint(std::uint64_t index) {
  ensure(index <= committed_ && index <= applied_, "a checkpoint holds only committed entries");
  if (index <= checkpoint_.at.index) {
    return;
  }
  const std::uint64_t before =
      std::exchange(checkpoint_, Snapshot{tail_.at(index), memberships_.at(index)}).at.index;
  if (before > tail_.base().index) {
    tail_.forget_until(before);
    memberships_.forget_until(before);
  }
}

void RaftLog::install(Snapshot snapshot) {
  const LogPosition at = snapshot.at;
  ensure(at.index > committed_, "a snapshot advances the commit index");
  checkpoint_ = std::move(snapshot);
  if (!tail_.has(at)) {
    // Earlier entries may have been acknowledged, so they stay until the checkpoint is written.
    context_.store->list.emplace_back(DropSuffix{id_, at.index, ++truncations_});
    tail_.restart(at);
    memberships_.restart(at.index, checkpoint_.membership);
  }
  committed_ = applied_ = at.index;
  apply_from(at.index);
}

}  // namespace rubus
