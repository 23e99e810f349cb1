// Inventory: the streams and consumers in one nats-server's store, and the choice among replicas.
// The choice depends only on the inventories, so every importer computes the same plan.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/archive/metadata.h"

namespace rubus::io {

struct ConsumerReplica {
  archive::SavedConsumer saved;
  WallTime configured;  // when its metadata was written
  WallTime active;      // when its state was written
  std::string damage;
};

struct StreamReplica {
  archive::Asset asset;
  WallTime configured;
  archive::StreamState state;
  std::uint64_t last_stored = 0;  // the last sequence in its blocks; its index can be ahead
  std::uint64_t warnings = 0;     // signs that it may be incomplete
  std::string damage;
  std::vector<ConsumerReplica> consumers;
};

using Inventory = std::vector<StreamReplica>;

std::string encode_inventory(const Inventory& inventory);
std::optional<Inventory> decode_inventory(std::string_view bytes);

struct StreamPlan {
  std::string peer;      // whose messages are imported
  StreamReplica stream;  // with the most current replica of each consumer
  std::map<std::string, std::uint64_t> larger_replicas;  // their message counts, by peer
};

// Sorted by stream name.
std::vector<StreamPlan> choose_replicas(const std::map<std::string, Inventory>& by_peer);

}  // namespace rubus::io
