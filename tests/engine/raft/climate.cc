#include "tests/engine/raft/climate.h"

#include <algorithm>

#include "sim/scenario/swarm_drawer.h"

namespace rubus::raft_test {

Climate::Climate(std::uint64_t seed) {
  RandomStream random(seed, "climate");
  const auto one_of = [&random](const auto& all) { return all.at(random.below(all.size())); };
  members = one_of(std::array<std::size_t, 8>{3, 5, 3, 1, 3, 2, 4, 3});
  loss = random.below(3) == 0 ? 0 : random.below(20);
  doubling = random.below(10);
  latency_us = (200 + random.below(20'000)) * (random.below(4) == 0 ? 5 : 1);
  wires_keep = random.below(3) == 0;
  disk_us = one_of(std::array<std::uint64_t, 4>{500, 5'000, 5'000, 200'000});
  reads_are_late = random.below(2) == 0;
  between_ms = one_of(std::array<std::uint64_t, 3>{150, 500, 1'500});
  has_changes = random.below(2) == 0;
  has_damage = random.below(3) == 0;
  newcomers_join = random.below(2) == 0;
  // A corrupt log cannot vote, so a declared loss would wait for an operator to remove it.
  commits_from_memory = members >= 3 && random.below(5) < 2;
  has_damage = has_damage && !commits_from_memory;
  if (commits_from_memory) {
    // Lost and reordered appends make the leader wait for disks, so most of these runs have none.
    const bool is_orderly = random.below(4) != 0;
    loss = is_orderly ? 0 : loss / 4;
    latency_us = is_orderly ? 1 : latency_us;
    between_ms *= 2;  // the group has to be healthy for a while before it uses memory
    members = members == 4 ? 5 : members;
  }
  for (std::uint64_t& weight : weights_) {
    weight = one_of(std::array<std::uint64_t, 6>{0, 1, 1, 2, 2, 8});
  }
  const auto at_least = [this](Fault fault, std::uint64_t weight) {
    std::uint64_t& now = weights_.at(static_cast<std::size_t>(fault));
    now = std::max(now, weight);
  };
  at_least(Fault::heal, 2);
  if (commits_from_memory) {
    at_least(Fault::crash_most, 4);
  }
  if (has_damage) {
    at_least(Fault::damage, 2);
  }
  for (const Fault fault :
       {Fault::add_learner, Fault::promote, Fault::remove, Fault::rearrange, Fault::come_back}) {
    at_least(fault, 2);
    weights_.at(static_cast<std::size_t>(fault)) *= has_changes ? 1 : 0;
  }
  batch_us = static_cast<std::int64_t>(one_of(std::array<std::uint64_t, 4>{0, 0, 1, 20'001})) - 1;
  has_small_snapshots = random.below(3) == 0;
}

Fault Climate::draw(RandomStream& random) const {
  return static_cast<Fault>(sim::draw_weighted(random, weights_));
}

RaftSettings draw_settings(std::uint64_t seed) {
  RandomStream random(seed, "settings");
  RaftSettings settings;
  settings.in_flight_messages_max = 1 + static_cast<std::uint32_t>(random.below(8));
  settings.message_entries_max = 1 + static_cast<std::uint32_t>(random.below(4));
  settings.message_bytes_max = 1 + static_cast<std::uint32_t>(random.below(300));
  settings.cached_bytes_max = random.below(400);
  settings.uncommitted_bytes_max = 100 + random.below(2000);
  settings.memory_commit_entries_max = 2 + random.below(60);
  if (Climate(seed).commits_from_memory && random.below(4) != 0) {
    // With tiny windows, followers would have to flush nearly every message at once.
    settings.in_flight_messages_max = 64;
    settings.message_bytes_max = 4096;
  }
  return settings;
}

}  // namespace rubus::raft_test
