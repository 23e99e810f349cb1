// The files of `--record FILE`. The current run is FILE and the Nth run before it is FILE.N.
// Shards after the first add ".shardK" to that name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rubus::io {

struct RecordingSettings {
  std::string file;             // empty: nothing is recorded
  std::uint64_t bytes_max = 0;  // of each file
  std::uint32_t earlier_runs = 0;

  std::string path(std::uint32_t age, std::uint32_t shard) const;
};

// Frees the names of the current run and deletes the oldest run. Touches only files that are
// recordings. Returns the error, if any.
std::optional<std::string> rotate_recordings(const RecordingSettings& settings);

}  // namespace rubus::io
