// Scenarios in which a standalone server grows into a cluster and its streams then move.
#pragma once

#include "sim/scenario/scenario.h"

namespace rubus::sim {

// Rewrites a scenario with streams of three replicas. The streams begin on node 0 alone and keep
// one replica, so faults that destroy stored data are left out.
Scenario with_growth(Scenario scenario);

}  // namespace rubus::sim
