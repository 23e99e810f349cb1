// replay: recordings of production, or of the simulator, each into a fresh shard.
#include <algorithm>
#include <iostream>
#include <map>
#include <tuple>

#include "engine/text/go_text.h"
#include "sim/commands/build.h"
#include "sim/commands/commands.h"
#include "sim/commands/recording_set.h"
#include "sim/timeline/clock_alignment.h"
#include "sim/timeline/narrative.h"

namespace rubus::sim {

namespace {

// Interleaves the steps of all files. The shards of a process share its monotonic clock.
void print_stories(const std::vector<ReplayedFile>& files, const Incident& incident) {
  std::map<std::int64_t, std::int64_t> starts = align_clocks(incident, false).starts;
  std::map<std::int64_t, Instant> origins;
  std::vector<std::tuple<std::int64_t, std::size_t, std::size_t>> order;  // time, file, step
  for (std::size_t file = 0; file < files.size(); ++file) {
    const ReplayResult& result = files[file].result;
    const std::int64_t run = short_id(result.header.options.identity.server_id);
    starts.emplace(run, result.header.started.nanoseconds / 1000);
    origins.emplace(run, result.first_step);
    for (std::size_t step = 0; step < result.story.size(); ++step) {
      order.emplace_back(starts[run] + (result.story[step].now - origins[run]).nanoseconds / 1000,
                         file, step);
    }
  }
  std::sort(order.begin(), order.end());
  for (const auto& [at, file, step] : order) {
    std::cout << (files.size() > 1 ? files[file].path + ": " : "")
              << files[file].result.story[step].text;
  }
}

void print_replay_result(const ReplayResult& result) {
  std::cout << "recorded by build " << visible_text(result.header.build) << ", replayed by "
            << git_commit() << ": " << result.steps << " steps, " << result.digests
            << " digests compared" << (result.is_torn ? ", the file stops without an end mark" : "")
            << "\n";
  if (result.is_equal) {
    std::cout << "equal; final digest " << result.final_digest << "\n";
  } else {
    std::cout << replay_failure_text(result) << "\n";
  }
}

}  // namespace

int command_replay(const std::vector<std::string>& words) {
  Flags flags;
  if (!flags.read(words, {"stop-after"}, {"story"}) || flags.operands().empty()) {
    return wrong_usage(flags.why().empty() ? "replay needs a file" : flags.why());
  }
  const std::optional<std::uint64_t> stop = flags.number("stop-after", 0);
  if (!stop) {
    return wrong_usage(flags.why());
  }
  ReplayOptions options;
  options.tells_batches = flags.find("story") != nullptr;
  options.stop_after_step = *stop;
  options.keeps_chain = false;
  std::vector<ReplayedFile> files;
  if (const std::string error = replay_files(flags.operands(), options, files); !error.empty()) {
    return wrong_usage(error);
  }
  RunHistory history;
  add_replayed_history(files, history);
  print_stories(files, history.incident);
  bool is_good = true;
  for (const auto& [path, result] : files) {
    std::cout << (files.size() > 1 ? path + ": " : "");
    print_replay_result(result);
    const bool is_printed = options.tells_batches && result.is_older_format && result.is_readable;
    is_good = is_good && (result.is_equal || is_printed);
  }
  if (is_good && history.final_uptimes.size() > 1) {
    std::cout << narrative_text(build_timeline(std::move(history)));
  }
  return is_good ? 0 : 1;
}

}  // namespace rubus::sim
