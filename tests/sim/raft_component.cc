// The Raft part of component_simulation.
#include <string>

#include "tests/engine/raft/simulation.h"
#include "tests/sim/components.h"

namespace rubus::sim {

std::string simulate_raft(const ComponentRun& run) {
  raft_test::Plan plan{run.seed, {}, false};
  std::string complaint = raft_test::simulate(plan).complaint;
  if (run.story != nullptr) {
    plan = complaint.empty() ? plan : raft_test::shrink(plan);
    plan.has_trace = true;
    const raft_test::Outcome outcome = raft_test::simulate(plan);
    *run.story = outcome.trace + std::to_string(outcome.faults - outcome.left_out) + " of " +
                 std::to_string(outcome.faults) + " faults, " + std::to_string(outcome.committed) +
                 " entries committed, " + std::to_string(outcome.leaders) + " terms, " +
                 std::to_string(outcome.steps) + " steps\n" + outcome.complaint + "\n";
  }
  return complaint;
}

}  // namespace rubus::sim
