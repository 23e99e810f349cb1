// The system's time zone database, in $TZDIR or /usr/share/zoneinfo. See ADR 66.
#pragma once

#include <optional>
#include <string>

#include "engine/base/time.h"
#include "engine/schedule/time_zone.h"

namespace rubus::io {

// For JetstreamOptions::time_zones.
std::string list_time_zones();

// The offsets from a year before `now` until 50 years after it. An empty name is UTC.
// Abseil reads each zone once per process. Safe to call from any thread.
std::optional<TimeZone> load_time_zone(const std::string& name, WallTime now);

}  // namespace rubus::io
