// Puts the events of all nodes on one time axis, although their clocks may disagree (ADR 48).
//
// Within a process, the monotonic clock gives the order. Between processes, messages do: both ends
// of a connection record its handshake, a vote follows a candidacy, and a follower hears of a
// leader after its election. Wall clocks only decide where no message connects two processes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

struct Alignment {
  std::vector<TimedEvent> events;               // by time, without duplicates
  std::map<std::int64_t, std::int64_t> starts;  // by run: the time at uptime 0
  std::vector<std::string> notes;
};

Alignment align_clocks(const Incident& incident, bool are_clocks_exact);

}  // namespace rubus::sim
