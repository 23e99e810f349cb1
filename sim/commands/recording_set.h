// Replays the recordings of several nodes, shards and runs, and joins their event histories.
#pragma once

#include <string>
#include <vector>

#include "sim/commands/replay.h"
#include "sim/world/run_history.h"

namespace rubus::sim {

struct ReplayedFile {
  std::string path;
  ReplayResult result;
};

// Also replays the other shards of each process: FILE.shard1 and so on. Returns the error if one of
// `paths` cannot be read.
std::string replay_files(std::vector<std::string> paths, const ReplayOptions& options,
                         std::vector<ReplayedFile>& files);
void add_replayed_history(const std::vector<ReplayedFile>& files, RunHistory& history);

// Why a replay is not equal, and which build can replay it.
std::string replay_failure_text(const ReplayResult& result);

}  // namespace rubus::sim
