// Infers when each node was down. A process cannot record its own death, so the evidence is its
// last event, the connections that its peers lost, and its next start.
#pragma once

#include <vector>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

std::vector<Cause> infer_downtime(const Timeline& timeline);

// When a closed connection last worked: one that timed out had been silent before.
std::int64_t failure_time(const TimedEvent& closed);

}  // namespace rubus::sim
