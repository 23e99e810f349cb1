#include "sim/scenario/growth_swarm.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

bool destroys_data(const ScenarioStep& step) {
  const FaultKind kind = step.fault.kind;
  return step.kind == StepKind::fault &&
         (kind == FaultKind::wipe || kind == FaultKind::rot || kind == FaultKind::lost_segment);
}

// Node 0 restarts with its cluster configuration, and the others start.
ScenarioStep join_step(Scenario& scenario, RandomStream& random, std::int64_t at_us) {
  ScenarioStep step;
  step.at_us = at_us;
  step.kind = StepKind::fault;
  step.fault = {random.below(2) == 0 ? FaultKind::power_off : FaultKind::crash, {0}, {}, 1'000, 0};
  for (std::size_t node = 1; node < scenario.nodes.size(); ++node) {
    scenario.nodes[node].start_us = at_us;
  }
  return step;
}

ScenarioStep move_step(const Scenario& scenario, RandomStream& random, const ScenarioStep& after) {
  ScenarioStep step;
  step.at_us = after.at_us;
  step.client = after.client;
  step.kind = StepKind::api;
  step.subject = "STREAM.CANCEL_MOVE.S0";
  if (random.below(3) > 0) {
    step.subject = "STREAM.PEER.EVACUATE.S0";
    step.body = R"({"peer":"node)" + number_text(random.below(scenario.nodes.size())) + R"("})";
  }
  return step;
}

}  // namespace

Scenario with_growth(Scenario scenario) {
  constexpr std::string_view three_replicas = R"(,"num_replicas":3)";
  RandomStream random(scenario.seed, "growth");
  scenario.knobs.grows = 1;
  for (LinkShape& link : scenario.links) {
    link.home = 0;
  }
  std::erase_if(scenario.steps, destroys_data);
  std::vector<ScenarioStep> steps = std::exchange(scenario.steps, {});
  bool has_joined = false;
  for (ScenarioStep& step : steps) {
    if (const std::size_t at = step.body.find(three_replicas); at != std::string::npos) {
      step.body.erase(at, three_replicas.size());
    }
    if (!has_joined && (step.kind == StepKind::fault || &step == &steps.back())) {
      has_joined = true;
      scenario.steps.push_back(join_step(scenario, random, step.at_us + 1));
    }
    if (has_joined) {  // later faults hit the bootstrap and the adoption
      step.at_us += 10'000 + static_cast<std::int64_t>(scenario.seed % 7) * 100'000;
    }
    scenario.steps.push_back(step);
    if (has_joined && is_of_streams(step) && random.below(6) == 0) {
      scenario.steps.push_back(move_step(scenario, random, step));
    }
  }
  return scenario;
}

}  // namespace rubus::sim
