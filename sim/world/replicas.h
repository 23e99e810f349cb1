// Whether servers that keep a stream together have the same of it.
//
// Clients hear only the one that leads. What a replica makes of the same entries shows when it
// leads in turn, perhaps long after the mistake; here it shows at once.
#pragma once

#include <string>

#include "sim/world/node.h"

namespace rubus::sim {

// The first stream of which two servers have applied the same entries and hold different things;
// empty: there is none.
// Under memory pressure each replica releases expired message ids by itself, so they may differ.
std::string compare_replicas(Nodes& nodes, bool compares_ids);

}  // namespace rubus::sim
