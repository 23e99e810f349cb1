// DiskProbe: how long a directory takes to make a write durable. Writes as the server does (a
// pre-sized file, written and synced), for at most a few seconds and 17 MiB, and removes its files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "io/disk/file_system.h"

namespace rubus::io {

struct SyncTimes {
  std::size_t bytes = 0;  // of each write
  std::size_t count = 0;
  Duration median;
  Duration slow;  // 99 of 100 are not slower
  Duration slowest;
};

// `took` in any order, not empty.
SyncTimes sync_times(std::size_t bytes, std::vector<Duration> took);

struct DiskProbe {
  SyncTimes small;  // 4 KiB: one message that somebody waits for
  SyncTimes large;  // 64 KiB: what gathers while the write before is under way
  std::uint64_t free_bytes = 0;
  FileSystem file_system = {};
};

// `patience`: for each of the two sizes. Nothing, and why in `trouble`, if it cannot be measured.
std::optional<DiskProbe> probe_disk(const std::string& directory, Duration patience,
                                    std::string& trouble);

}  // namespace rubus::io
