// Copies one stream from a server into a folder that `nats stream restore` reads.
#pragma once

#include <filesystem>

#include "io/backup/backup_client.h"
#include "io/backup/generation.h"

namespace rubus::io {

// One attempt, numbered from 0. On success the files are durable and verified, and `stream` has
// their checksum, sizes and sequences.
void save_stream(BackupClient& client, const std::filesystem::path& folder, SavedStream& stream,
                 int attempt);

}  // namespace rubus::io
