// Tells the servers when the last complete backup started; see engine/stream/backup_report.h.
#pragma once

#include "io/backup/backup_client.h"

namespace rubus::io {

void report_backup(BackupClient& client, WallTime started, std::uint64_t vanished_streams);

}  // namespace rubus::io
