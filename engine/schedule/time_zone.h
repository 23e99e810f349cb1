// TimeZone: the UTC offsets of one zone over time. The shell reads them from the system's tzdata
// when a job asks for them. See engine/decisions/0066-time-zones.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rubus {

// Times are seconds since 1970, offsets seconds east of UTC.
struct TimeZone {
  struct Period {
    std::int64_t start = 0;  // in UTC
    std::int64_t offset = 0;
  };

  // The result of JobKind::time_zone. Offsets must be less than a day, and starts must ascend.
  static std::optional<TimeZone> decode(std::string_view bytes);
  std::string encode() const;

  std::int64_t to_local(std::int64_t utc) const;

  // The first one also covers all earlier times. Empty: UTC.
  std::vector<Period> periods;
};

// `names` is JetstreamOptions::time_zones.
bool is_listed_time_zone(std::string_view names, std::string_view name);

}  // namespace rubus
