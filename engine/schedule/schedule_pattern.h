// SchedulePattern: the value of a Nats-Schedule header.
//
//   @at 2030-01-01T00:00:00Z      @every 90s      @hourly (and @daily, @weekly, @monthly, @yearly)
//   second minute hour day month weekday, each a list of *, N, N-M, with an optional /STEP
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/time.h"
#include "engine/schedule/time_zone.h"

namespace rubus {

class SchedulePattern {
 public:
  // Only a cron pattern may have a time zone.
  static std::optional<SchedulePattern> parse(std::string_view text, bool has_zone);

  bool repeats() const { return !at_.has_value(); }
  // The time of @at, else the first occurrence after `time`. Nothing if there is none.
  std::optional<WallTime> next(WallTime time, const TimeZone& zone) const;
  // Like next(time), but an interval continues from the earlier occurrence `due`.
  std::optional<WallTime> resume(WallTime due, WallTime time, const TimeZone& zone) const;

 private:
  struct Field {
    std::uint64_t values = 0;  // a bit for each
    bool is_wildcard = false;

    bool has(std::int64_t value) const { return ((values >> value) & 1U) != 0; }
  };

  bool parse_cron(std::string_view text);
  bool parse_item(std::string_view item, std::size_t place);
  bool matches_day(std::int64_t day_number) const;

  std::optional<WallTime> at_;
  Duration interval_;
  std::array<Field, 6> fields_ = {};
};

}  // namespace rubus
