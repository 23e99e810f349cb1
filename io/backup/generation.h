// Generation: the manifest of one run of `rubus backup`, and which generations to keep. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"

namespace rubus::io {

struct SavedStream {
  std::string name;
  std::string folder;       // "ORDERS/000012-20260301T020000Z", below streams/
  std::string checksum;     // of backup.json and the archive
  std::string fingerprint;  // of the stream before it was copied; empty if unknown
  std::string created;      // of a stream that may be put back; not in the manifest
  std::uint64_t messages = 0;
  std::uint64_t consumers = 0;
  std::uint64_t archive_bytes = 0;
};

struct Generation {
  std::uint64_t number = 0;  // orders the generations, whatever the clock does
  WallTime started;
  std::string account;               // empty if the server did not tell
  std::vector<SavedStream> streams;  // in the order in which they were saved
  std::vector<std::string> failed;   // streams that could not be saved

  bool is_complete() const { return failed.empty(); }
  std::string name() const;  // "000012-20260301T020000Z"
  const SavedStream* find(std::string_view stream) const;
};

std::string generation_json(const Generation& generation);
// The names in the result are safe in subjects, and its folders cannot leave streams/.
std::optional<Generation> read_generation(std::string_view json);
// The number of a generation, from its name or from that of a file or folder named after it.
std::optional<std::uint64_t> generation_number(std::string_view file_name);
// A file name for any stream name. Different streams can get the same one.
std::string stream_folder_name(std::string_view stream);

struct RetentionPolicy {
  std::uint64_t last = 3;
  std::uint64_t daily = 7;
  std::uint64_t weekly = 4;
};

// Whether to keep each of `generations`, which are ordered from the newest. Only complete ones fill
// a quota, and only days and weeks that have one count. The newest generation is always kept.
std::vector<bool> generations_to_keep(const std::vector<Generation>& generations,
                                      const RetentionPolicy& policy);

}  // namespace rubus::io
