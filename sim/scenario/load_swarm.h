// Random overload scenarios: nodes with a CPU quota and a memory limit, floods or stalled
// subscribers, and a slow publisher that must not be affected. No faults are injected, so every
// leader change, refusal or lost message is caused by the load.
#pragma once

#include <cstdint>

#include "sim/scenario/scenario.h"

namespace rubus::sim {

// Any six consecutive seeds cover each kind of overload, at the leader and through a follower.
Scenario load_scenario(std::uint64_t seed, std::uint32_t nodes);

}  // namespace rubus::sim
