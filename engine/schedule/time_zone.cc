#include "engine/schedule/time_zone.h"

#include <string>

#include "engine/schedule/time_zone_table.h"
#include "engine/text/calendar.h"

namespace rubus {

namespace {

constexpr std::int64_t seconds_per_day = 86'400;

std::int64_t local_time_of(const TimeZone::Transition& transition, std::int64_t year) {
  const std::int64_t first = days_since_1970(year, transition.month, 1);
  std::int64_t day =
      first + (transition.weekday - weekday_of(first) + 7) % 7 + (transition.week - 1) * 7;
  if (date_of(day).month != transition.month) {
    day -= 7;
  }
  return day * seconds_per_day + transition.minute * 60;
}

}  // namespace

std::optional<TimeZone> TimeZone::find(std::string_view name) {
  if (name.empty() || name.find(' ') != std::string_view::npos) {
    return std::nullopt;
  }
  const std::string word = std::string(" ").append(name).append(" ");
  for (const NamedTimeZones& each : time_zone_table) {
    if (each.names.find(word) != std::string_view::npos) {
      return each.zone;
    }
  }
  return std::nullopt;
}

std::int64_t TimeZone::to_local(std::int64_t utc) const {
  const std::int64_t standard = utc + standard_minutes * 60;
  const std::int64_t daylight = utc + daylight_minutes * 60;
  if (standard == daylight) {
    return standard;
  }
  const std::int64_t year = date_of(standard / seconds_per_day).year;
  const bool has_started = standard >= local_time_of(daylight_start, year);
  const bool has_ended = daylight >= local_time_of(daylight_end, year);
  const bool spans_new_year = daylight_start.month > daylight_end.month;
  const bool is_daylight = spans_new_year ? has_started || !has_ended : has_started && !has_ended;
  return is_daylight ? daylight : standard;
}

}  // namespace rubus
