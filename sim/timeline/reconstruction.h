// Writes a `scenario 2` file with the topology, the faults and the approximate load of a timeline.
// Faults name roles ("the leader of EVENTS"), because the simulated cluster elects its own leaders.
#pragma once

#include <string>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

// The result always parses. Its comments say what was shortened, scaled or left out.
std::string reconstruct_scenario(const Timeline& timeline);

}  // namespace rubus::sim
