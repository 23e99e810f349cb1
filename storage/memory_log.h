// MemoryLog: the messages of a log of which nothing outlives the process.
//
// Each message is its own allocation, so that the memory in use follows the messages that are left.
// A large drop hides its messages at once, and leaves most of them to sweep().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/block.h"
#include "engine/base/sequence_set.h"
#include "engine/base/sorted.h"
#include "engine/base/work_budget.h"
#include "engine/seam/store.h"

namespace rubus {

class MemoryLog {
 public:
  // Replaces a message with the same sequence.
  void add(BlockPool& pool, std::uint64_t sequence, std::string_view text, std::string_view body);
  void drop(std::uint64_t first, std::uint64_t last);
  void read(const ReadMessages& wish, MessagesRead& answer) const;
  bool needs_sweep() const { return !hidden_.empty(); }
  // Frees dropped messages until the work is spent.
  void sweep(WorkBudget& work);

 private:
  using Messages = SortedMap<std::uint64_t, std::string>;

  // Frees the first few of a range. Returns the sequence of the next one in it, or 0.
  std::uint64_t free_some(std::uint64_t first, std::uint64_t last);
  Messages::const_iterator skip_hidden(Messages::const_iterator at) const;

  Messages messages_;
  SequenceSet hidden_;         // dropped, but possibly still in messages_
  BlockPool* pool_ = nullptr;  // for the copies that readers get
};

}  // namespace rubus
