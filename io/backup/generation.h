// Generation: the manifest of one run of `rubus backup`. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"

namespace rubus::io {

// Release 0.2.0 wrote none of the members from `lineage` on.
struct SavedStream {
  std::string name;
  std::string folder;       // "ORDERS/000012-20260301T020000Z", below streams/
  std::string checksum;     // of backup.json and the archive
  std::string fingerprint;  // of the stream before it was copied; empty if unknown
  std::uint64_t messages = 0;
  std::uint64_t consumers = 0;
  std::uint64_t archive_bytes = 0;
  std::string lineage;  // tells streams of one name apart; see lineage.h
  std::string created;  // as the server reported it
  std::uint64_t last_sequence = 0;
  // The last message in the archive, which can precede `last_sequence`. Sequence 0: there is none.
  std::uint64_t last_message_sequence = 0;
  WallTime last_message_time;
};

// The last archive of a stream that is no longer saved. It outlives its generation.
struct VanishedStream {
  SavedStream stream;
  std::uint64_t generation_number = 0;  // of the last generation that had the stream
  WallTime generation_started;
  std::uint64_t age_seconds = 0;  // since it vanished; see advance_age()
  WallTime counted_until;
};

// A vanished stream whose archive is no longer kept, though an older generation still has it.
struct ReleasedStream {
  std::string name;
  std::string lineage;
};

struct Generation {
  std::uint64_t number = 0;  // orders the generations, whatever the clock does
  WallTime started;
  std::string account;               // empty if the server did not tell
  std::vector<SavedStream> streams;  // in the order in which they were saved
  std::vector<std::string> failed;   // streams that could not be saved
  std::vector<VanishedStream> vanished;
  std::vector<ReleasedStream> released;

  bool is_complete() const { return failed.empty(); }
  std::string name() const;  // "000012-20260301T020000Z"
  const SavedStream* find(std::string_view stream) const;
};

std::string generation_name(std::uint64_t number, WallTime started);
// deploy/chart/files/rclone.sh reads this text too.
std::string generation_json(const Generation& generation);
// The names in the result are safe in subjects, and its folders cannot leave streams/.
std::optional<Generation> read_generation(std::string_view json);
// The number of a generation, from its name or from that of a file or folder named after it.
std::optional<std::uint64_t> generation_number(std::string_view file_name);
// A file name for any stream name. Different streams can get the same one.
std::string stream_folder_name(std::string_view stream);

}  // namespace rubus::io
