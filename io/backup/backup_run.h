// One run of `rubus backup`: saves a generation, and deletes what retention no longer keeps.
#pragma once

#include <set>
#include <string>

#include "io/backup/backup_client.h"
#include "io/backup/backup_directory.h"

namespace rubus::io {

struct BackupSettings {
  RetentionPolicy retention;
  std::set<std::string> skipped;
  std::set<std::string> forgotten;  // vanished streams whose archives may be deleted
  bool allows_empty = false;
};

// The result can be incomplete. Throws before it changes anything if the directory belongs to
// another account, or the account has lost all of its streams.
Generation write_generation(BackupClient& client, BackupDirectory& directory,
                            const BackupSettings& settings);

}  // namespace rubus::io
