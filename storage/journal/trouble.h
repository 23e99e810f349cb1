// Sentences about files for those who have to do something about them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/seam/disk.h"

namespace rubus {

std::string name_of(DiskFile file);

// "segment.7, bytes 4096 to 8191: <what>"
std::string trouble_at(DiskFile file, std::uint64_t offset, std::uint64_t size,
                       std::string_view what);

// What to do when data is gone for good.
inline constexpr std::string_view restore_advice =
    "A cluster node recovers from the other servers once a majority is intact. On a standalone "
    "server, restore a backup, or stop the server and run 'rubus repair DIR'";

std::string missing_segment(std::uint32_t number);

// What the shell said of it, in brackets; empty if it said nothing.
std::string reason_of(const DiskDone& done);

}  // namespace rubus
