// Scenarios about how long things live: messages under max_age and interest retention, message ids,
// and release versions. One client plays episodes with quiet gaps, so that check/lifetime_check.h
// can tell what must have expired. `rubus-sim run --lifetimes [--nodes N]`.
#pragma once

#include <cstdint>

#include "sim/scenario/scenario.h"

namespace rubus::sim {

Scenario lifetime_scenario(std::uint64_t seed, std::uint32_t nodes);

}  // namespace rubus::sim
