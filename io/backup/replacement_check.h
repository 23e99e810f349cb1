// What a restore checks before it deletes an existing stream.
#pragma once

#include <cstdint>
#include <filesystem>

#include "io/backup/backup_client.h"
#include "io/backup/generation.h"

namespace rubus::io {

// Throws if the archive is damaged, or if the server would refuse both it and the return of the
// existing stream. Changes nothing. `replicas` is 0 for the saved number.
void check_replacement(BackupClient& client, const std::filesystem::path& folder,
                       const SavedStream& stream, std::uint64_t replicas);

}  // namespace rubus::io
