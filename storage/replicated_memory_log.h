// ReplicatedMemoryLog: the entries, messages and checkpoint of a Raft log, in memory.
// It keeps the entries after the second newest checkpoint, and answers every request at once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/seam/store.h"
#include "storage/memory_log.h"

namespace rubus {

class ReplicatedMemoryLog {
 public:
  using Events = std::vector<StoreEvent>;

  ReplicatedMemoryLog(BlockPool& pool, LogId id) : pool_(&pool), id_(id) {}

  void append(const AppendEntry& request, std::string_view text, Events& events);
  void perform(const ReadMessages& request, Events& events) const;
  void perform(const DropMessages& request, Events& events);
  void perform(const EraseMessage& request, Events& events);
  void perform(const AdoptMessage& request, Events& events);
  void perform(const SaveCheckpoint& request, Events& events);
  void perform(const ReadCheckpoint& request, Events& events) const;
  void perform(const ReadParts& request, Events& events) const;
  void perform(const DropSuffix& request, Events& events);
  void perform(const ReadEntries& request, Events& events) const;
  void note_vote(const SaveVote& vote) { vote_ = vote; }
  MemoryLog& messages() { return messages_; }

  // After a storage outage: completes what recovery found on disk, and returns the entries.
  EntriesFound reopen(LogFound& found);
  // The newest vote, which the outage may have kept from reaching the disk.
  const SaveVote& vote() const { return vote_; }

 private:
  struct Entry {
    std::uint64_t term = 0;
    std::uint64_t sequence = 0;
    std::string bytes;
  };

  std::uint64_t first_index() const { return last_index_ + 1 - entries_.size(); }
  const Entry& entry_at(std::uint64_t index) const {
    return entries_[static_cast<std::size_t>(index - first_index())];
  }
  std::vector<StoredEntry> copy_entries(std::uint64_t first, std::uint64_t last,
                                        std::size_t bytes_max) const;
  std::vector<CheckpointPart> copy_parts() const;

  BlockPool* pool_;
  LogId id_;
  SaveVote vote_;
  MemoryLog messages_;
  SlimDeque<Entry> entries_;
  SortedMap<std::uint64_t, std::string> parts_;
  std::uint64_t last_index_ = 0;
  std::uint64_t checkpoint_ = 0;
  std::uint64_t cuts_ = 0;
  std::uint64_t adopted_until_ = 0;  // truncation leaves the messages up to this sequence
};

}  // namespace rubus
