// Simulations of the parts that rubus-sim cannot run: Raft and the store alone, each against its
// own model, and `rubus recover`. Each runs one seed and returns its failure, or nothing.
#pragma once

#include <cstdint>
#include <string>

namespace rubus::sim {

struct ComponentRun {
  std::uint64_t seed = 0;
  std::string journal_mode;      // of the store; empty: the seed chooses
  std::string* story = nullptr;  // if set, receives the trace, after shrinking a failure
};

std::string simulate_raft(const ComponentRun& run);
std::string simulate_store(const ComponentRun& run);
std::string simulate_recover(const ComponentRun& run);

}  // namespace rubus::sim
