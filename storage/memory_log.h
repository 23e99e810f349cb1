// MemoryLog: the messages of a log of which nothing outlives the process.
//
// Each message is its own allocation, so that the memory in use follows the messages that are left.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/block.h"
#include "engine/base/sorted.h"
#include "engine/seam/store.h"

namespace rubus {

class MemoryLog {
 public:
  // Replaces a message with the same sequence.
  void add(BlockPool& pool, std::uint64_t sequence, std::string_view text, std::string_view body);
  void drop(std::uint64_t first, std::uint64_t last);
  void read(const ReadMessages& wish, MessagesRead& answer) const;

 private:
  SortedMap<std::uint64_t, std::string> messages_;
  BlockPool* pool_ = nullptr;  // for the copies that readers get
};

}  // namespace rubus
