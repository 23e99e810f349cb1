// TimeZone: the present offset and daylight saving rule of an IANA zone, for cron schedules.
// The rules are compiled in, because the engine reads no files.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace rubus {

struct TimeZone {
  struct Transition {
    std::int16_t month = 0;
    std::int16_t week = 0;     // 5 is the last
    std::int16_t weekday = 0;  // 0 is Sunday
    std::int16_t minute = 0;   // from midnight, in the local time before the transition
  };

  static std::optional<TimeZone> find(std::string_view name);
  // Both in seconds since 1970.
  std::int64_t to_local(std::int64_t utc) const;

  std::int16_t standard_minutes = 0;  // east of UTC
  std::int16_t daylight_minutes = 0;
  Transition daylight_start;
  Transition daylight_end;
};

struct NamedTimeZones {
  TimeZone zone;
  std::string_view names;  // each between spaces
};

}  // namespace rubus
