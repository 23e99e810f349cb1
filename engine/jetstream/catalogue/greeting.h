// Greeting: what a node tells each other one of itself, and of the cluster that it expects.
//
//   nodes, named, is_founded, chosen, hash, then texts: its tags, and one that begins with a zero,
//   which no tag does, and holds its room
//
// Earlier versions know no room: they read all texts as tags, and theirs are taken for greetings of
// nodes that have as much as anybody wants.
//
// The feature levels travel in another such text before the last one. A server without levels
// reads it as a capacity and then overwrites it with the real one, so it accepts the frame.
// The cluster id and the origin follow the levels in the same way, unless both are 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/meta/feature_level.h"
#include "engine/raft/raft_types.h"
#include "engine/stream/storage_room.h"

namespace rubus {

struct Greeting {
  std::uint64_t nodes = 0;  // that it expects; 0: it was not told
  std::uint64_t named = 0;  // digest of their names; 0: the configuration told the number
  bool is_founded = false;
  MemberId chosen;   // who is to begin, as it says
  std::string hash;  // of its name
  StorageRoom room;
  std::vector<std::string> tags;
  FeatureLevel supported_level = 0;
  FeatureLevel committed_level = 0;  // as far as the sender has applied the metadata log
  std::int64_t cluster_id = 0;       // raised by `rubus recover`
  std::uint64_t origin = 0;          // differs between clusters; 0: not known yet

  friend bool operator==(const Greeting&, const Greeting&) = default;
};

std::string greeting_frame(const Greeting& greeting);
// Nothing: the frame makes no sense.
std::optional<Greeting> read_greeting(std::string_view frame);

}  // namespace rubus
