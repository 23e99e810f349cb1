// Derives which node led each stream, and when a stream could not commit.
#pragma once

#include "sim/timeline/timeline.h"

namespace rubus::sim {

// Fills `leaderships` and `stalls` from the events and causes.
void infer_leaderships(Timeline& timeline);

}  // namespace rubus::sim
