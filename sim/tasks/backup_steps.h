// Backups and restores as a client makes them, and the property that they lose nothing. None of
// these tolerates a fault.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/world/task/task_world.h"

namespace rubus::sim {

struct Backup {
  std::string stream;
  std::string restore_request;
  std::string archive;
};

// `api` is "$JS.API." or the prefix of a domain. Each waits two minutes for any one message.
Backup take_backup(TaskWorld& world, const std::string& api, const std::string& stream,
                   std::size_t chunk_bytes);
void restore_backup(TaskWorld& world, const std::string& api, const Backup& backup,
                    std::size_t chunk_bytes);

// Backs up the idle streams, deletes them and restores them. Their configurations, messages and
// consumers must then be as before, also after their sources have connected.
void require_restorable(TaskWorld& world, const std::vector<std::string>& streams);

}  // namespace rubus::sim
