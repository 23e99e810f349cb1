// Finds the streams that a restore must not overwrite, because their feeder cannot be restored.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "io/backup/backup_client.h"
#include "io/backup/backup_directory.h"
#include "io/backup/stream_restore.h"

namespace rubus::io {

// A feeder moves messages to another stream, and is restored after it. What it has moved since the
// backup is only in its own archive and in that stream. `streams` are online and about to be
// overwritten. Returns the feeder for each stream that has to stay. Changes nothing.
std::map<std::string, std::string> find_failing_feeders(BackupClient& client,
                                                        const BackupDirectory& directory,
                                                        const std::vector<SavedStream>& streams,
                                                        const RestoreSettings& settings);

}  // namespace rubus::io
