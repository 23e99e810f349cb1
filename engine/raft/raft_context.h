// RaftContext: what the groups of a node may use during a step, and where they put what they want.
//
// Lent by GroupTable, which sets the time and the store anew for each step, takes the letters and
// the news away, and notes who answers its pulses.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/sorted.h"
#include "engine/raft/raft_event.h"
#include "engine/raft/raft_message.h"
#include "engine/raft/raft_types.h"
#include "engine/seam/store.h"

namespace rubus {

class RaftContext {
 public:
  // `random_seed` is another at each start of the process.
  RaftContext(const RaftSettings& raft, BlockPool& pool, MemberId member, std::uint64_t random_seed)
      : settings(raft), blocks(pool), self(member), seed(random_seed) {}

  // A copy that lives as long as it is needed. Many short ones share a block.
  Slice keep(std::string_view text) {
    if (text.empty()) {
      return {};
    }
    if (open_.size() - used_ < text.size()) {
      const std::size_t bytes = std::max(text.size(), open_bytes);
      Block* const block = blocks.take(bytes);
      room_ = block->bytes();
      open_ = Slice::adopt(block, 0, bytes);
      used_ = 0;
    }
    std::memcpy(room_ + used_, text.data(), text.size());
    const Slice kept = open_.part(used_, text.size());
    used_ += text.size();
    return kept;
  }

  // When the member last answered a pulse: a word for all groups that it follows.
  Instant answered(MemberId member) const {
    const auto found = answers.find(member);
    return found == answers.end() ? Instant() : found->second;
  }

  // Connections keep the order, so whatever was sent before that pulse has arrived or is lost.
  bool has_answered_pulse(MemberId member, std::uint64_t number) const {
    const auto found = answered_pulses.find(member);
    return found != answered_pulses.end() && found->second >= number;
  }

  const RaftSettings settings;
  BlockPool& blocks;
  MemberId self;  // known before the first group begins
  const std::uint64_t seed;

  Instant now;
  StoreWishes* store = nullptr;
  bool is_memory_short = false;
  bool is_stopping = false;
  std::string loss_entry;  // the application's entry with which a leader declares a loss
  std::uint64_t declared_losses = 0;
  bool is_store_behind = false;  // a follower then asks for no further piece of a snapshot
  SpaceLeft space_left = SpaceLeft::for_replication;
  std::uint64_t spare_bytes = 0;  // of SpaceChanged, less the messages taken since
  // Members that are full or unreachable, this one included. Empty while none is full.
  SortedSet<MemberId> without_space;
  SortedSet<MemberId> stopping_members;  // in lame duck mode or shutting down, this one included
  SortedMap<MemberId, Instant> answers;
  std::uint64_t last_pulse = 0;  // its number
  SortedMap<MemberId, std::uint64_t> answered_pulses;
  std::vector<RaftLetter> letters;
  std::vector<RaftNews> news;
  std::vector<RaftEvent> events;  // of this step

 private:
  static constexpr std::size_t open_bytes = std::size_t{8} << 10U;
  Slice open_;
  char* room_ = nullptr;  // the bytes of open_
  std::size_t used_ = 0;  // of them
};

}  // namespace rubus
