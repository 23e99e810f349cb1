// jepsen: the 64 runs of Jepsen's NATS suite, one after the other, each told in a line.
#include <algorithm>
#include <fstream>
#include <iostream>

#include "engine/base/text_number.h"
#include "sim/commands/commands.h"
#include "sim/commands/totals.h"
#include "sim/scenario/jepsen.h"

namespace rubus::sim {

namespace {

struct Plan {
  std::uint64_t first = 1;
  std::uint64_t last = jepsen_runs;
  std::uint64_t seed = 1;
  JepsenSize size;
  bool is_quick = false;  // each once
};

// Empty: all is well.
std::string read_plan(Flags& flags, Plan& plan) {
  constexpr std::uint64_t seconds_min = 20;
  constexpr std::uint64_t seconds_max = 3600;
  constexpr std::uint64_t rate_max = 10'000;
  const std::string* runs = flags.find("runs");
  if (runs != nullptr &&
      (!read_range(*runs, plan.first, plan.last) || plan.first == 0 || plan.last > jepsen_runs)) {
    return "--runs needs A..B, from 1 to " + number_text(std::uint64_t{jepsen_runs});
  }
  plan.is_quick = flags.find("quick") != nullptr;
  if (plan.is_quick && flags.find("report") != nullptr) {
    return "--report cannot be combined with --quick";
  }
  plan.seed = flags.number("seed", plan.seed).value_or(0);
  const std::uint64_t seconds = flags.number("seconds", 300).value_or(seconds_min);
  const std::uint64_t rate = flags.number("rate", 100).value_or(1);
  if (seconds < seconds_min || seconds > seconds_max || rate == 0 || rate > rate_max) {
    return "20 to 3600 seconds, 1 to 10000 messages a second";
  }
  plan.size = {static_cast<std::int64_t>(seconds), static_cast<std::int64_t>(rate)};
  return flags.why();
}

// One row of the table; false: it failed, or nothing was ever acknowledged.
bool play(std::uint32_t run, const Plan& plan, Totals& totals) {
  const std::uint64_t seed = plan.seed * jepsen_runs + run;
  const Scenario scenario = jepsen_scenario(run, seed, plan.size);
  RunOptions options;
  options.has_trace = false;
  options.habits.digest_interval = plan.is_quick ? 0 : 1;  // only a second run compares them
  const RunResult result =
      plan.is_quick ? run_scenario(scenario, options) : run_twice(scenario, options);
  totals.add(scenario, result);
  const auto published =
      std::count_if(scenario.steps.begin(), scenario.steps.end(),
                    [](const ScenarioStep& step) { return step.kind == StepKind::store; });
  const std::string verdict = !result.is_good()          ? result.violations.front()
                              : result.acknowledged == 0 ? "nothing was acknowledged"
                                                         : "good";
  std::cout << "| " << run << " | " << jepsen_name(run) << " | " << published << " | "
            << result.acknowledged << " | " << verdict << " |" << std::endl;
  if (verdict == "good") {
    return true;
  }
  const std::string name = "sim-failure-jepsen-" + number_text(std::uint64_t{run});
  std::ofstream(name + ".scn", std::ios::binary) << scenario_text(scenario);
  options.has_trace = true;
  std::ofstream(name + ".log", std::ios::binary) << run_scenario(scenario, options).trace;
  std::cerr << "the trace is in " << name << ".log; shrink it with ./dev sim --scenario " << name
            << ".scn\n";
  return false;
}

}  // namespace

int command_jepsen(const std::vector<std::string>& words) {
  Flags flags;
  Plan plan;
  if (!flags.read(words, {"runs", "seconds", "rate", "seed", "report"}, {"quick"}) ||
      !flags.operands().empty()) {
    return wrong_usage(flags.why().empty() ? "jepsen takes flags only" : flags.why());
  }
  if (const std::string why = read_plan(flags, plan); !why.empty()) {
    return wrong_usage(why);
  }
  std::cout << "| run | nemesis | published | acknowledged | result |\n|---:|---|---:|---:|---|\n";
  Totals totals;
  bool is_good = true;
  for (std::uint64_t run = plan.first; run <= plan.last; ++run) {
    is_good = play(static_cast<std::uint32_t>(run), plan, totals) && is_good;
  }
  std::cout << totals.line();
  if (const std::string* path = flags.find("report")) {
    std::ofstream(*path, std::ios::binary) << totals.report("jepsen", words);
  }
  return is_good ? 0 : 1;
}

}  // namespace rubus::sim
