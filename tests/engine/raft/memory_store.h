// MemoryStore: the logs of one member, on a disk that loses whatever was not durable.
//
// Writes reach the disk in their order when flush() says so; what a crash leaves of the rest is the
// caller's choice, as it is the disk's. Entries before the last checkpoint but one are thrown away,
// so that late readers miss them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/block.h"
#include "engine/seam/store.h"

namespace rubus::raft_test {

struct KeptEntry {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint64_t sequence = 0;
  std::string bytes;
};

struct KeptLog {
  std::uint64_t before = 0;  // index before the first entry
  std::vector<KeptEntry> entries;
  SaveVote vote;
  bool was_damaged = false;  // and that was noticed
  std::uint64_t checkpoint = 0;
  std::map<std::uint64_t, std::string> parts;
  std::uint64_t cuts = 0;

  std::uint64_t last() const { return before + entries.size(); }
  // Null: it is not there.
  const KeptEntry* find(std::uint64_t index) const {
    return index <= before || index > last() ? nullptr : &entries[index - before - 1];
  }
  bool has(std::uint64_t index, std::uint64_t term) const {
    const KeptEntry* const entry = find(index);
    return index <= checkpoint || (entry != nullptr && entry->term == term);
  }
};

class MemoryStore {
 public:
  explicit MemoryStore(BlockPool& pool) : pool_(pool) {}

  // Reads are answered at once.
  void perform(const StoreWishes& wishes, std::vector<StoreEvent>& events);
  std::size_t waiting() const { return waiting_.size(); }
  // Whether more than lazy entries wait.
  bool is_urgent() const { return urgent_ > 0; }
  // The first `writes` of those that wait become durable.
  void flush(std::size_t writes, std::vector<StoreEvent>& events);
  // The first `writes` of those that wait had reached the disk, but nobody was told.
  void crash(std::size_t writes);
  // After a crash: what is found.
  std::vector<StoreEvent> start();
  // The disk forgets entries above `index`; unless that is noticed, its log passes for whole.
  void damage(LogId log, std::uint64_t index, bool is_noticed = true);
  // After a crash: there was never such a log.
  void forget(LogId log) {
    now_.erase(log.value);
    disk_.erase(log.value);
  }
  // From now on the entry cannot be read, and the disk does not know it yet.
  void spoil(LogId log, std::uint64_t index) { spoiled_.insert({log.value, index}); }

  const KeptLog& now(LogId log) { return now_[log.value]; }    // as if all were written
  const KeptLog& disk(LogId log) { return disk_[log.value]; }  // what a crash cannot take

 private:
  struct Append {
    LogId log;
    KeptEntry entry;
  };
  using Write = std::variant<Append, SaveVote, DropSuffix, SaveCheckpoint>;

  static void carry_out(std::map<std::uint64_t, KeptLog>& logs, const Write& write);
  void add(Write write, bool is_urgent = true);
  void read(const ReadEntries& wish, std::vector<StoreEvent>& events);

  BlockPool& pool_;
  std::map<std::uint64_t, KeptLog> now_;
  std::map<std::uint64_t, KeptLog> disk_;
  std::deque<Write> waiting_;
  std::size_t urgent_ = 0;  // so many of them reach up to the last urgent one
  std::set<std::pair<std::uint64_t, std::uint64_t>> spoiled_;
};

}  // namespace rubus::raft_test
