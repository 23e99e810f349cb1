// Draws the servers and faults for world/mqtt_workload.h.
#pragma once

#include <cstdint>

#include "sim/scenario/scenario.h"

namespace rubus::sim {

// Every fifth seed has one server; the others have three.
Scenario mqtt_scenario(std::uint64_t seed);

}  // namespace rubus::sim
