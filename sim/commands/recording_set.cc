#include "sim/commands/recording_set.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "engine/text/go_text.h"
#include "sim/commands/build.h"
#include "sim/commands/commands.h"

namespace rubus::sim {

std::string replay_files(std::vector<std::string> paths, const ReplayOptions& options,
                         std::vector<ReplayedFile>& files) {
  constexpr std::uint32_t shards_max = 1024;
  const std::size_t named = paths.size();
  for (std::size_t at = 0; at < paths.size(); ++at) {
    const std::string path = paths[at];
    std::string bytes;
    if (std::string error = read_file(path, Expected::recording, bytes); !error.empty()) {
      if (at < named) {
        return error;
      }
      std::cerr << "rubus-sim: the recording of another shard is missing: " << path << "\n";
      continue;
    }
    files.push_back({path, replay(bytes, options)});
    const ReplayResult& result = files.back().result;
    const ShardPlace& place = result.header.options.shard;
    const bool has_others = result.is_readable && !result.is_older_format && place.index == 0;
    for (std::uint32_t shard = 1; has_others && shard < std::min(place.count, shards_max);
         ++shard) {
      std::string other = path + ".shard" + std::to_string(shard);
      if (std::find(paths.begin(), paths.end(), other) == paths.end()) {
        paths.push_back(std::move(other));
      }
    }
  }
  return {};
}

void add_replayed_history(const std::vector<ReplayedFile>& files, RunHistory& history) {
  std::vector<const ReplayResult*> runs;
  for (const ReplayedFile& file : files) {
    if (!file.result.events.empty()) {
      runs.push_back(&file.result);
    }
  }
  std::stable_sort(runs.begin(), runs.end(), [](const ReplayResult* a, const ReplayResult* b) {
    return std::pair(a->events[0].sequence, a->header.started) <
           std::pair(b->events[0].sequence, b->header.started);
  });
  for (const ReplayResult* const run : runs) {
    std::vector<HistoryEvent>& events =
        history.incident.node(run->header.options.identity.server_name).events;
    events.insert(events.end(), run->events.begin(), run->events.end());
    history.final_uptimes[run->events[0].run] =
        (run->last_step - run->first_step).nanoseconds / 1000;
  }
}

std::string replay_failure_text(const ReplayResult& result) {
  std::string text = (!result.is_readable      ? "UNREADABLE: "
                      : result.is_older_format ? "NOT REPLAYED: "
                                               : "DIFFERENT: ") +
                     result.why;
  const std::string& build = result.header.build;
  if (!build.empty() && build != "simulator" && build != git_commit()) {
    text += "; replay it with the rubus-sim of build " + build;
  }
  return visible_text(text);
}

}  // namespace rubus::sim
