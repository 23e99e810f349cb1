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

// What helps when something is gone for good. A server alone may also go on without it; one of
// several must not: the others count on what it has acknowledged.
inline constexpr std::string_view restore_advice =
    "Restore the directory from a backup; or, if its streams have replicas on other servers, empty "
    "it and this server will catch up from them";
inline constexpr std::string_view go_on_advice =
    "; or, on a standalone server, remove superblock.0 and superblock.1 to continue without the "
    "missing data";

inline constexpr std::string_view copy_advice =
    "; or start with an empty directory and copy the readable messages with 'rubus stream copy "
    "NAME --from-store DIR'";

// What the shell said of it, in brackets; empty if it said nothing.
std::string reason_of(const DiskDone& done);

}  // namespace rubus
