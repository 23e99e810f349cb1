#include "io/commands/bench_command.h"

#include <algorithm>
#include <csignal>
#include <optional>
#include <thread>
#include <utility>

#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/commands/bench_report.h"
#include "io/commands/bench_runs.h"
#include "io/process/machine_pace.h"

namespace rubus::io {

namespace {

constexpr int round_trips = 200;
constexpr Duration disk_patience = seconds(1);  // for each size of a write

std::string about() {
  std::string text =
      "Benchmarks a server with 128-byte messages and explains the results.\nScenarios (default: "
      "all):\n";
  for (const BenchScenario& scenario : bench_scenarios()) {
    std::string key(scenario.key);
    key.resize(10, ' ');
    text += "    " + key + std::string(scenario.name) + "\n";
  }
  return text + "Each stream scenario creates and deletes one stream of a few hundred MB.\n";
}

// The named ones in the order of the report; an unknown name is left in `unknown`.
std::vector<BenchScenario> chosen(const std::vector<std::string>& names, std::string& unknown) {
  std::vector<BenchScenario> found;
  for (const BenchScenario& scenario : bench_scenarios()) {
    if (names.empty() || std::find(names.begin(), names.end(), scenario.key) != names.end()) {
      found.push_back(scenario);
    }
  }
  for (const std::string& name : names) {
    const auto is_it = [&name](const BenchScenario& scenario) { return scenario.key == name; };
    if (std::none_of(found.begin(), found.end(), is_it)) {
      unknown = name;
    }
  }
  return found;
}

// Nothing: the connection has trouble.
std::optional<SyncTimes> measure_trips(ServerConnection& server) {
  std::vector<Duration> took;
  for (int at = 0; at < round_trips; ++at) {
    if (const std::optional<Duration> trip = server.sync()) {
      took.push_back(*trip);
    }
  }
  return server.is_well() ? std::optional(sync_times(0, std::move(took))) : std::nullopt;
}

// False: said why.
bool look_around(const ServerLogin& login, BenchSurroundings& here) {
  ServerConnection server(login);
  const std::optional<SyncTimes> trip = measure_trips(server);
  if (!trip) {
    complain("bench", server.trouble(), exit_failed);
    return false;
  }
  here.address = server.address();
  here.server = server.server();
  here.trip = *trip;
  here.processors = std::max(1U, std::thread::hardware_concurrency());
  const MachinePace pace = read_machine_pace("");
  here.pace_is_told = pace.is_told;
  here.slowdown = slowdown_text(pace, pace);
  if (!here.directory.empty()) {
    std::string trouble;
    here.disk = probe_disk(here.directory, disk_patience, trouble);
    if (!here.disk) {
      complain("bench", "cannot write to " + go_quoted(here.directory) + ": " + trouble,
               exit_failed);
    }
  }
  return here.directory.empty() || here.disk;
}

}  // namespace

int run_bench(const std::vector<std::string>& arguments) {
  bool as_json = false;
  bool is_story = false;
  Duration time = seconds(3);
  BenchSurroundings here;
  ServerLogin login;
  const ClientCommand command{
      "bench",
      "[SCENARIO... | --story [DIR]]",
      about(),
      {{"", "--time", "TIME", "Duration of each scenario (default 3s)", duration_into(time)},
       {"", "--disk", "DIR", "Also measure fsync in DIR, on the disk of the server's store",
        text_into(here.directory)},
       {"", "--story", "", "Core, async R1, async R3 and sync R3, with four clients each",
        truth_into(is_story)},
       {"", "--json", "", "As JSON", truth_into(as_json)}},
      0,
      bench_scenarios().size()};
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  std::string unknown;
  std::vector<std::string> names = start.words;
  if (is_story && names.size() == 1 && here.directory.empty()) {
    here.directory = std::exchange(names, {}).front();
  }
  if (is_story && !names.empty()) {
    return refuse_arguments(command, "--story takes no scenario, only one directory");
  }
  const std::vector<BenchScenario> scenarios =
      is_story ? story_scenarios() : chosen(names, unknown);
  if (!unknown.empty()) {
    return refuse_arguments(command, "unknown scenario " + go_quoted(unknown));
  }
  if (!look_around(login, here)) {
    return exit_failed;
  }
  std::signal(SIGINT, stop_bench);
  std::signal(SIGTERM, stop_bench);
  int exit_code = as_json ? exit_done : print(surroundings_text(here));
  std::vector<BenchResult> results;
  for (const BenchScenario& scenario : scenarios) {
    const MachinePace before = read_machine_pace("");
    const BenchFigure figure = run_scenario(login, scenario, time);
    results.push_back({scenario, figure, slowdown_text(before, read_machine_pace(""))});
    // Streams that were not asked for by name may be missing here.
    const bool may_fail = names.empty() && scenario.clients == 0 && !is_bench_stopped();
    if (!figure.problem.empty() && !may_fail) {
      exit_code = exit_failed;
    }
    if (!as_json && print(result_text(results.back(), here)) != exit_done) {
      return exit_failed;
    }
    if (is_bench_stopped()) {
      break;
    }
  }
  return as_json && print(bench_json(results, here)) != exit_done ? exit_failed : exit_code;
}

}  // namespace rubus::io
