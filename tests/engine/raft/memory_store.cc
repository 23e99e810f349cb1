#include "tests/engine/raft/memory_store.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus::raft_test {

void MemoryStore::carry_out(std::map<std::uint64_t, KeptLog>& logs, const Write& write) {
  if (const auto* const append = std::get_if<Append>(&write)) {
    KeptLog& log = logs[append->log.value];
    ensure(append->entry.index == log.last() + 1, "entries are appended without gaps");
    log.entries.push_back(append->entry);
  } else if (const auto* const vote = std::get_if<SaveVote>(&write)) {
    logs[vote->log.value].vote = *vote;
  } else if (const auto* const cut = std::get_if<DropSuffix>(&write)) {
    KeptLog& log = logs[cut->log.value];
    log.cuts = cut->cuts;
    if (cut->after < log.last()) {
      ensure(cut->after >= log.before, "entries before the first are not dropped");
      log.entries.resize(cut->after - log.before);
    }
  } else if (const auto* const saved = std::get_if<SaveCheckpoint>(&write)) {
    KeptLog& log = logs[saved->log.value];
    const std::uint64_t keep_behind = saved->index > log.last() ? saved->index : log.checkpoint;
    const std::uint64_t gone = std::min<std::uint64_t>(
        keep_behind > log.before ? keep_behind - log.before : 0, log.entries.size());
    log.entries.erase(log.entries.begin(), log.entries.begin() + static_cast<std::ptrdiff_t>(gone));
    log.before = std::max(log.before, keep_behind);
    log.checkpoint = saved->index;
    for (const CheckpointPart& part : saved->parts) {
      log.parts[part.key] = part.bytes;
    }
  }
}

void MemoryStore::add(Write write, bool is_urgent) {
  carry_out(now_, write);
  waiting_.push_back(std::move(write));
  urgent_ = is_urgent ? waiting_.size() : urgent_;
}

void MemoryStore::perform(const StoreWishes& wishes, std::vector<StoreEvent>& events) {
  for (const StoreWish& wish : wishes.list) {
    if (const auto* const append = std::get_if<AppendEntry>(&wish)) {
      std::string bytes = wishes.text.substr(append->text_at, append->text_size);
      bytes.append(append->body.view());
      add(Append{append->log, {append->index, append->term, append->sequence, std::move(bytes)}},
          append->is_urgent);
    } else if (const auto* const vote = std::get_if<SaveVote>(&wish)) {
      add(*vote);
    } else if (const auto* const cut = std::get_if<DropSuffix>(&wish)) {
      add(*cut);
    } else if (const auto* const saved = std::get_if<SaveCheckpoint>(&wish)) {
      add(*saved);
    } else if (const auto* const wanted = std::get_if<ReadEntries>(&wish)) {
      read(*wanted, events);
    }
  }
  urgent_ = wishes.flush ? waiting_.size() : urgent_;
}

void MemoryStore::read(const ReadEntries& wish, std::vector<StoreEvent>& events) {
  const KeptLog& log = now_[wish.log.value];
  EntriesRead answer{wish.ticket, wish.log, {}};
  std::size_t bytes = 0;
  for (std::uint64_t index = wish.first; index <= wish.last; ++index) {
    const KeptEntry* const entry = log.find(index);
    if (entry != nullptr && spoiled_.contains({wish.log.value, index})) {
      ensure(!wish.is_vital, "the last copy of an entry is not spoiled");
      answer.damaged = answer.entries.empty() && index > log.checkpoint ? index : 0;
      break;
    }
    if (entry == nullptr || (bytes > 0 && bytes + entry->bytes.size() > wish.bytes_max)) {
      break;
    }
    bytes += entry->bytes.size();
    answer.entries.push_back(
        {entry->index, entry->term, entry->sequence, Slice::copy_of(pool_, entry->bytes)});
  }
  events.emplace_back(std::move(answer));
}

void MemoryStore::flush(std::size_t writes, std::vector<StoreEvent>& events) {
  std::map<std::uint64_t, EntriesDurable> newest;
  for (; writes > 0 && !waiting_.empty(); --writes) {
    const Write write = std::move(waiting_.front());
    waiting_.pop_front();
    urgent_ -= urgent_ > 0 ? 1 : 0;
    carry_out(disk_, write);
    if (const auto* const append = std::get_if<Append>(&write)) {
      newest[append->log.value] = {append->log, append->entry.index, disk_[append->log.value].cuts};
    } else if (const auto* const saved = std::get_if<SaveCheckpoint>(&write)) {
      const KeptLog& log = disk_[saved->log.value];
      if (log.last() == saved->index) {
        newest[saved->log.value] = {saved->log, saved->index, log.cuts};
      }
    } else if (const auto* const vote = std::get_if<SaveVote>(&write)) {
      events.emplace_back(VoteDurable{vote->log, vote->term, vote->vote, vote->is_marked});
    }
  }
  for (const auto& [log, durable] : newest) {
    events.emplace_back(durable);
  }
}

void MemoryStore::crash(std::size_t writes) {
  std::vector<StoreEvent> nobody_hears;
  flush(writes, nobody_hears);
  waiting_.clear();
  urgent_ = 0;
  for (auto& [id, log] : disk_) {
    log.cuts = 0;
  }
  now_ = disk_;
}

void MemoryStore::damage(LogId id, std::uint64_t index, bool is_noticed) {
  KeptLog& log = disk_[id.value];
  if (index >= log.before && index < log.last()) {
    log.entries.resize(index - log.before);
    log.vote.is_whole = log.vote.is_whole && !is_noticed;
    log.was_damaged = log.was_damaged || is_noticed;
  }
  now_ = disk_;
}

std::vector<StoreEvent> MemoryStore::start() {
  std::vector<StoreEvent> events;
  for (const auto& [id, log] : disk_) {
    LogFound found{{id}, log.checkpoint, {}, log.vote};
    for (const auto& [key, bytes] : log.parts) {
      found.parts.push_back({key, bytes});
    }
    events.emplace_back(std::move(found));
    EntriesFound entries{{id}, {}};
    for (const KeptEntry& each : log.entries) {
      if (each.index > log.checkpoint) {
        entries.entries.push_back(
            {each.index, each.term, each.sequence, Slice::copy_of(pool_, each.bytes)});
      }
    }
    events.emplace_back(std::move(entries));
  }
  return events;
}

}  // namespace rubus::raft_test
