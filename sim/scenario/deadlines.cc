#include "sim/scenario/deadlines.h"

#include <algorithm>

namespace rubus::sim {

Duration settle_time(const Scenario& scenario) {
  std::int64_t slowest_us = 0;
  for (const LinkShape& link : scenario.links) {
    slowest_us = std::max(slowest_us, link.latency_us + link.jitter_us);
  }
  const Knobs& knobs = scenario.knobs;
  const std::int64_t peers_us = knobs.peer_latency_us + knobs.peer_jitter_us;
  return milliseconds(300) + microseconds(8 * (slowest_us + peers_us + knobs.turn_us)) +
         microseconds(knobs.job_us);
}

Duration convergence_bound(const Scenario& scenario) {
  const Knobs& knobs = scenario.knobs;
  // With long ping intervals, a connection's silence is noticed first.
  const std::int64_t noticed_ms =
      std::min<std::int64_t>(knobs.peer_ping_ms * (knobs.peer_ping_max + 2), 7'500);
  const std::int64_t dialed_ms = knobs.dial_timeout_ms + 1'200;
  return milliseconds(2 * noticed_ms + knobs.peer_write_deadline_ms + 3 * dialed_ms + 3'000 +
                      (knobs.connect_backoff != 0 ? 60'000 : 0)) +
         microseconds(3 * knobs.resolve_us + 20 * knobs.peer_latency_us);
}

}  // namespace rubus::sim
