// What a restore checks before it deletes an existing stream.
#pragma once

#include <filesystem>

#include "io/backup/backup_client.h"
#include "io/backup/generation.h"
#include "io/backup/stream_restore.h"

namespace rubus::io {

// Throws if the archive is damaged, or if the server would refuse both it and the return of the
// existing stream. Changes nothing.
void check_replacement(BackupClient& client, const std::filesystem::path& folder,
                       const SavedStream& stream, const RestoreSettings& settings);

}  // namespace rubus::io
