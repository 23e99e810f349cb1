// timeline, reconstruct, list and show: the commands for incidents and written scenarios.
#include <algorithm>
#include <fstream>
#include <iostream>
#include <utility>

#include "engine/text/go_text.h"
#include "sim/commands/commands.h"
#include "sim/commands/recording_set.h"
#include "sim/scenario/script.h"
#include "sim/scenario/source_text.h"
#include "sim/timeline/embedded.h"
#include "sim/timeline/narrative.h"
#include "sim/timeline/page.h"
#include "sim/timeline/reconstruction.h"

namespace rubus::sim {

namespace {

constexpr std::string_view scenario_suffix = ".scn";

std::vector<std::string_view> example_names() {
  std::vector<std::string_view> names;
  for (const EmbeddedFile& file : embedded_files()) {
    if (file.name.ends_with(scenario_suffix)) {
      names.push_back(file.name.substr(0, file.name.size() - scenario_suffix.size()));
    }
  }
  return names;
}

std::string_view example_text(std::string_view name) {
  return embedded_text(std::string(name).append(scenario_suffix));
}

RunHistory simulate(const Scenario& scenario, RunOptions options) {
  options.has_trace = false;
  options.keeps_history = true;
  options.habits.digest_interval = 0;
  RunResult result = run_scenario(scenario, options);
  std::vector<Verdict>& verdicts = result.history.verdicts;
  if (scenario.script != nullptr && verdicts.empty()) {
    for (const Expectation& expectation : scenario.script->expectations) {
      verdicts.push_back({false, result.history.end,
                          "expect " + expectation.text + ": inconclusive: the run ended early",
                          true});
    }
  }
  for (const std::string& violation : result.violations) {
    if (std::none_of(verdicts.begin(), verdicts.end(),
                     [&violation](const Verdict& each) { return each.text == violation; })) {
      verdicts.push_back({false, result.history.end, violation});
    }
  }
  return std::move(result.history);
}

int status_of_verdicts(const Timeline& timeline) {
  const std::vector<Verdict>& verdicts = timeline.history.verdicts;
  return std::all_of(verdicts.begin(), verdicts.end(),
                     [](const Verdict& each) { return each.holds; })
             ? 0
             : 1;
}

// The functions below return an error, or nothing.

std::string add_incident(const std::string& path, std::string_view text, RunHistory& history) {
  std::size_t unknown = 0;
  std::string error;
  const std::optional<Incident> incident = parse_incident(text, unknown, error);
  if (!incident) {
    return path + ": " + error;
  }
  if (unknown > 0) {
    std::cerr << "rubus-sim: " << path << ": skipped " << unknown << " events of unknown kinds\n";
  }
  for (const NodeHistory& node : incident->nodes) {
    NodeHistory& joined = history.incident.node(node.name);
    joined.events.insert(joined.events.end(), node.events.begin(), node.events.end());
    joined.saved_us = std::max(joined.saved_us, node.saved_us);
  }
  return {};
}

std::string add_recordings(const std::vector<std::string>& paths, RunHistory& history) {
  ReplayOptions options;
  options.keeps_chain = false;
  std::vector<ReplayedFile> files;
  if (std::string error = replay_files(paths, options, files); !error.empty()) {
    return error;
  }
  for (const auto& [path, result] : files) {
    if (!result.is_equal && !result.ends_at_failed_invariant()) {
      return path + ": " + replay_failure_text(result);
    }
  }
  add_replayed_history(files, history);
  return {};
}

std::string load_files(const std::vector<std::string>& paths, RunHistory& history) {
  std::vector<std::string> recordings;
  for (const std::string& path : paths) {
    std::string text;
    std::string error = read_file(path, Expected::anything, text);
    if (!error.empty() && !text.empty()) {
      return error;
    }
    const std::size_t first = text.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
    if (text.starts_with("RUBUSREC")) {
      recordings.push_back(path);
    } else if (first != std::string::npos && text[first] == '{') {
      error = add_incident(path, std::string_view(text).substr(first), history);
    } else if (const auto scenario = load_scenario_file(path, error);
               scenario && paths.size() > 1) {
      error = path + ": a scenario cannot be combined with other files";
    } else if (scenario) {
      history = simulate(*scenario, {});
    }
    if (!error.empty()) {
      return error;
    }
  }
  return add_recordings(recordings, history);
}

// A UTC time, a duration from the start, or a negative duration from the end.
std::optional<std::int64_t> parse_window_time(std::string text, const Span& whole) {
  if (const std::optional<std::int64_t> offset = parse_duration_us(text)) {
    return (*offset < 0 ? whole.to : whole.from) + *offset;
  }
  std::replace(text.begin(), text.end(), ' ', 'T');
  for (const char* const suffix : {"", "Z", ":00Z", "T00:00:00Z"}) {
    if (WallTime time; go_parse_time(text + suffix, time).empty()) {
      return time.nanoseconds / 1000;
    }
  }
  return std::nullopt;
}

std::string select_window(const Flags& flags, Timeline& timeline) {
  const Span whole = timeline.window;
  Span wanted = whole;
  for (const auto& [name, bound] : {std::pair("from", &wanted.from), std::pair("to", &wanted.to)}) {
    const std::string* const text = flags.find(name);
    const auto at = text != nullptr ? parse_window_time(*text, whole) : *bound;
    if (!at) {
      return std::string("--") + name + " needs a time such as 2026-01-31T02:10, 30s or -12h";
    }
    *bound = *at;
  }
  timeline.window = {std::max(wanted.from, whole.from), std::min(wanted.to, whole.to)};
  if (timeline.window.length() < 0) {
    return "--from and --to select nothing of " + timeline_time_text(timeline, whole.from) +
           " to " + timeline_time_text(timeline, whole.to);
  }
  return {};
}

std::string load_timeline(const std::vector<std::string>& words, Flags& flags, Timeline& timeline) {
  const std::vector<std::string_view> of_files = {"out", "from", "to"};
  std::vector<std::string_view> known = of_files;
  known.insert(known.end(),
               {"seed", "clients", "steps", "nodes", "shards", "rounds", "canary", "tasks"});
  if (!flags.read(words, known, {"clusters", "streams", "load", "lifetimes", "copies", "mqtt"})) {
    return flags.why();
  }
  RunHistory history;
  std::string error;
  if (!flags.operands().empty()) {
    error = Flags().read(words, of_files, {}) ? load_files(flags.operands(), history)
                                              : "with a file, only --out, --from and --to apply";
  } else if (flags.find("seed") == nullptr) {
    error = "name incident files, recordings, a scenario, or --seed N";
  } else if (RunOptions options; const auto scenario = draw_scenario(flags, options, error)) {
    history = simulate(*scenario, options);
  }
  if (!error.empty()) {
    return error;
  }
  timeline = build_timeline(std::move(history));
  return timeline.events.empty() ? "there are no events to show" : select_window(flags, timeline);
}

std::string write_output(const Flags& flags, const std::string& path, const std::string& text) {
  if (std::count(flags.operands().begin(), flags.operands().end(), path) > 0) {
    return "--out would overwrite the input " + path;
  }
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  return file ? "" : "cannot write " + path;
}

}  // namespace

std::optional<Scenario> load_scenario_file(const std::string& name, std::string& error) {
  std::string text;
  error = read_file(name, Expected::scenario, text);
  if (!error.empty() && !text.empty()) {
    return std::nullopt;
  }
  if (!error.empty()) {
    text = example_text(name);
    if (text.empty()) {
      error = "cannot read " + name + suggestion(name, example_names());
      return std::nullopt;
    }
  }
  std::optional<Scenario> scenario = parse_scenario(text, error);
  error = scenario ? "" : name + ": " + visible_text(error);
  return scenario;
}

int run_and_narrate(const Scenario& scenario, const RunOptions& options) {
  const Timeline timeline = build_timeline(simulate(scenario, options));
  std::cout << narrative_text(timeline);
  return status_of_verdicts(timeline);
}

int command_timeline(const std::vector<std::string>& words) {
  Flags flags;
  Timeline timeline;
  if (const std::string error = load_timeline(words, flags, timeline); !error.empty()) {
    return wrong_usage(error);
  }
  std::string title = flags.operands().empty() ? "seed " + *flags.find("seed") : "";
  for (const std::string& operand : flags.operands()) {
    title.append(title.empty() ? "" : ", ").append(operand.substr(operand.rfind('/') + 1));
  }
  const std::string path = flags.find("out") != nullptr ? *flags.find("out") : "timeline.html";
  if (const std::string error = write_output(flags, path, timeline_page(timeline, title));
      !error.empty()) {
    return wrong_usage(error);
  }
  std::cout << narrative_text(timeline) << "Wrote " << path << "\n";
  return status_of_verdicts(timeline);
}

int command_reconstruct(const std::vector<std::string>& words) {
  Flags flags;
  Timeline timeline;
  if (const std::string error = load_timeline(words, flags, timeline); !error.empty()) {
    return wrong_usage(error);
  }
  const std::string text = reconstruct_scenario(timeline);
  const std::string* const path = flags.find("out");
  if (path == nullptr) {
    std::cout << text;
    return 0;
  }
  if (const std::string error = write_output(flags, *path, text); !error.empty()) {
    return wrong_usage(error);
  }
  std::cout << "Wrote " << *path << ". It is a reconstruction, not an exact replay.\n";
  return 0;
}

int command_list(const std::vector<std::string>& words) {
  constexpr std::size_t name_columns = 20;
  if (!words.empty()) {
    return wrong_usage("list takes no arguments");
  }
  for (const std::string_view name : example_names()) {
    std::string_view comment = example_text(name);
    comment.remove_prefix(comment.find("# ") + 2);
    std::cout << name << std::string(name_columns - std::min(name.size(), name_columns - 1), ' ')
              << comment.substr(0, comment.find('\n') + 1);
  }
  return 0;
}

int command_show(const std::vector<std::string>& words) {
  if (words.size() != 1) {
    return wrong_usage("show takes one name from 'rubus-sim list'");
  }
  if (example_text(words[0]).empty()) {
    return wrong_usage("unknown scenario " + words[0] + suggestion(words[0], example_names()));
  }
  std::cout << example_text(words[0]);
  return 0;
}

}  // namespace rubus::sim
