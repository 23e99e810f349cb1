// Infers faults from events. A symptom that another fault explains is left out: the connections of
// a crashed node are no partition, and the disk of a paused process is not slow.
#pragma once

#include <string>
#include <vector>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

std::vector<Cause> infer_causes(const Timeline& timeline);

// "slow disk"
std::string_view cause_label(Cause::Kind kind);
// "n2 had a slow disk for 3s (worst 2.9s)"
std::string cause_text(const Timeline& timeline, const Cause& cause);

}  // namespace rubus::sim
