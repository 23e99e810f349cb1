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
  bool keeps_creation_time = false;     // only Rubus accepts one
  bool replaces = false;                // deletes an existing stream first
  std::uint64_t last_sequence_min = 0;  // Rubus skips the sequences up to this one
  std::vector<std::string> dropped_subjects = {};
};

boost::json::object restored_config(const boost::json::object& saved,
                                    const RestoreSettings& settings);

// With retries. The caller has verified the files.
void restore_stream(BackupClient& client, const std::filesystem::path& folder,
                    const SavedStream& stream, const RestoreSettings& settings);

// A stream on the server that a restore replaces. A spare copy stays in a new folder below
// `spare_parent` until the server has the replacement or has taken the previous stream back.
class ReplacedStream {
 public:
  // Saves the spare copy, or throws and changes nothing.
  ReplacedStream(BackupClient& client, const std::string& name,
                 const std::filesystem::path& spare_parent);

  // Deletes the stream ahead of replace().
  void remove();
  // If the server refuses the replacement, puts the previous stream back and throws.
  void replace(const std::filesystem::path& folder, const SavedStream& stream,
               RestoreSettings settings);
  // The caller deletes it once replace() has succeeded.
  const std::filesystem::path& spare_folder() const { return spare_folder_; }

 private:
  BackupClient& client_;
  const std::filesystem::path spare_folder_;
  SavedStream spare_;
};

}  // namespace rubus::io
