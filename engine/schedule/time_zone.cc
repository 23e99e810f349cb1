#include "engine/schedule/time_zone.h"

#include <algorithm>
#include <iterator>

#include "engine/base/packed.h"

namespace rubus {

std::optional<TimeZone> TimeZone::decode(std::string_view bytes) {
  constexpr std::int64_t offset_max = 86'399;
  TimeZone zone;
  PackReader reader(bytes);
  while (!reader.rest().empty()) {
    const Period period{reader.signed_number(), reader.signed_number()};
    if (reader.failed() || period.offset < -offset_max || period.offset > offset_max ||
        (!zone.periods.empty() && period.start <= zone.periods.back().start)) {
      return std::nullopt;
    }
    zone.periods.push_back(period);
  }
  return zone;
}

std::string TimeZone::encode() const {
  std::string bytes;
  PackWriter writer(bytes);
  for (const Period& period : periods) {
    writer.signed_number(period.start);
    writer.signed_number(period.offset);
  }
  return bytes;
}

std::int64_t TimeZone::to_local(std::int64_t utc) const {
  if (periods.empty()) {
    return utc;
  }
  const auto later =
      std::ranges::upper_bound(std::next(periods.begin()), periods.end(), utc, {}, &Period::start);
  return utc + std::prev(later)->offset;
}

bool is_listed_time_zone(std::string_view names, std::string_view name) {
  return name.find(' ') == std::string_view::npos &&
         names.find(std::string(" ").append(name).append(" ")) != std::string_view::npos;
}

}  // namespace rubus
