// One run of `rubus restore`: verifies or restores streams of one generation.
#pragma once

#include <set>
#include <string>

#include "io/backup/backup_client.h"
#include "io/backup/backup_directory.h"
#include "io/backup/stream_restore.h"

namespace rubus::io {

struct RestoreChoice {
  std::set<std::string> streams;  // empty: all
  bool only_missing = false;
  bool overwrites = false;
  RestoreSettings settings;

  bool includes(const std::string& name) const { return streams.empty() || streams.contains(name); }
};

// A stream that fails does not stop the others. Both throw at the end if any has failed.
void verify_generation(const BackupDirectory& directory, const Generation& generation,
                       const RestoreChoice& choice);
void restore_generation(BackupClient& client, const BackupDirectory& directory,
                        const Generation& generation, const RestoreChoice& choice);

}  // namespace rubus::io
