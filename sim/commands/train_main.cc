// rubus-train: runs the tasks whose branch counts guide the optimisation of a release (ADR 159).
// Two runs must execute the same blocks, so that two builds of a commit are identical.
#include <cstdint>
#include <iostream>

#include "sim/meter/repeatable_heap.h"
#include "sim/tasks/task.h"
#include "sim/world/world.h"

namespace rubus::sim {
namespace {

bool train(const Task& task, std::uint64_t seed) {
  Scenario scenario = task_scenario(task, seed);
  scenario.knobs.work_per_step = 0;
  RunOptions options;
  options.has_trace = false;
  options.habits.digest_interval = 0;  // a server computes digests only for a recording
  const RepeatableHeap heap;
  const RunResult result = run_scenario(scenario, options);
  if (!result.is_good()) {
    std::cerr << task.name << ", seed " << seed << ": " << result.violations.front() << "\n";
  }
  return result.is_good();
}

}  // namespace
}  // namespace rubus::sim

int main() {
  using namespace rubus::sim;
  bool has_passed = true;
  for (const Task& task : traffic_tasks()) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {  // both cluster sizes and journal modes
      has_passed = train(task, seed) && has_passed;
    }
  }
  // The compiler optimises what runs rarely for size, which would lengthen the slices of long jobs.
  for (const auto list : {aged_read_tasks, aged_removal_tasks}) {
    for (const Task& task : list()) {
      has_passed = train(task, 1) && has_passed;
    }
  }
  return has_passed ? 0 : 1;
}
