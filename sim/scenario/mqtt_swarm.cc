#include "sim/scenario/mqtt_swarm.h"

#include <array>
#include <vector>

#include "engine/base/random.h"

namespace rubus::sim {

Scenario mqtt_scenario(std::uint64_t seed) {
  RandomStream random(seed, "mqtt");
  const auto below = [&random](std::uint64_t end) {
    return static_cast<std::int64_t>(random.below(end));
  };
  const std::uint32_t servers = seed % 5 == 0 ? 1 : 3;
  Scenario scenario;
  scenario.seed = seed;
  scenario.knobs.work_per_step = Knobs::varied_work;
  scenario.knobs.streams = scenario.knobs.mqtt = 1;
  scenario.knobs.mqtt_mix = seed % 8 == 6   ? Knobs::sparse_mix
                            : seed % 8 == 4 ? Knobs::drawn_mix
                                            : 0;
  scenario.knobs.disk_us = 100 + below(seed % 7 == 0 ? 60'000 : 20'000);
  scenario.knobs.peer_latency_us = 100 + below(5'000);
  scenario.knobs.peer_ping_ms = below(2) == 0 ? 1000 : 300;
  scenario.knobs.append_only = below(2);
  scenario.knobs.store_mb = 8;  // small segments, so checkpoints and snapshots are frequent
  scenario.nodes.resize(servers);
  for (ScenarioNode& node : scenario.nodes) {
    if (servers > 1) {
      node.routes = {"node0", "node1", "node2"};
    }
  }
  scenario.links.emplace_back().split = below(4) == 0 ? SplitMode::random : SplitMode::whole;

  // Faults of any number of servers, then of one against the others, then of one path.
  constexpr std::array kinds = {FaultKind::stale_boot, FaultKind::crash,     FaultKind::power_off,
                                FaultKind::stop,       FaultKind::freeze,    FaultKind::outage,
                                FaultKind::full,       FaultKind::partition, FaultKind::partition,
                                FaultKind::one_way,    FaultKind::lame_duck, FaultKind::cut,
                                FaultKind::half_open,  FaultKind::clog,      FaultKind::slow};
  constexpr std::size_t server_kinds = 7;
  constexpr std::size_t first_path_kind = 11;
  std::int64_t at_us = 1'000'000;
  for (std::int64_t left = 2 + below(4); left > 0; --left) {
    const std::size_t kind = random.below(servers == 1 ? server_kinds : kinds.size());
    ScenarioStep& step = scenario.steps.emplace_back();
    step.at_us = at_us + 100'000 + below(5'000'000);
    step.kind = StepKind::fault;
    step.fault.kind = kinds[kind];
    // Some faults outlast the time after which the cluster gives up a server's clients.
    step.fault.us = 50'000 + below(3'000'000);
    step.fault.us += below(6) == 0 ? 9'000'000 : 0;
    // Others end between the start of the degraded mode and that time.
    if (scenario.knobs.mqtt_mix != 0 && below(2) == 0) {
      step.fault.us = 3'000'000 + below(6'000'000);
    }
    step.fault.extra_us = step.fault.kind == FaultKind::slow ? 1'000 + below(200'000) : 0;
    const std::uint64_t first = random.below(servers);
    const std::uint64_t count = kind < server_kinds      ? 1 + random.below(servers)
                                : kind < first_path_kind ? 1
                                                         : 2;
    for (std::uint64_t node = first; node < first + count; ++node) {
      step.fault.nodes.push_back(static_cast<std::uint32_t>(node % servers));
    }
    at_us = step.at_us + step.fault.us;
  }
  return scenario;
}

}  // namespace rubus::sim
