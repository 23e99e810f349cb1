// Draws the faults for world/copy_workload.h: three servers and a leaf node.
#pragma once

#include <cstdint>

#include "sim/scenario/scenario.h"

namespace rubus::sim {

Scenario copy_scenario(std::uint64_t seed);

}  // namespace rubus::sim
