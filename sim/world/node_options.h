// The options that a shard of a node is started with.
#pragma once

#include <cstdint>

#include "engine/seam/options.h"
#include "sim/scenario/scenario.h"

namespace rubus::sim {

struct NodeStart {
  std::uint32_t node = 0;
  std::uint32_t shard = 0;
  std::uint32_t address_version = 0;
  std::uint32_t epoch = 0;
  std::int64_t memory_mb = 0;  // 0: as the scenario says
};
Options node_options(const Scenario& scenario, const NodeStart& start);

}  // namespace rubus::sim
