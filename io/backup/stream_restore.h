// Sends one saved stream to a server.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "io/backup/backup_client.h"
#include "io/backup/generation.h"

namespace rubus::io {

struct RestoreSettings {
  std::uint64_t replicas = 0;  // 0: as saved
  bool drops_placement = false;
  bool keeps_creation_time = false;  // only Rubus accepts one
  bool replaces = false;             // deletes an existing stream first
};

// With retries. The caller has verified the files.
void restore_stream(BackupClient& client, const std::filesystem::path& folder,
                    const SavedStream& stream, const RestoreSettings& settings);

// Saves the server's stream in a new folder below `spare_parent`, replaces it, and puts it back if
// the server refuses the replacement. The folder stays only if that fails too.
void replace_stream(BackupClient& client, const std::filesystem::path& folder,
                    const SavedStream& stream, RestoreSettings settings,
                    const std::filesystem::path& spare_parent);

}  // namespace rubus::io
