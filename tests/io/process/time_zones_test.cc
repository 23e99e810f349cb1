#include "io/process/time_zones.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <sstream>

#include "engine/schedule/schedule_pattern.h"
#include "engine/text/go_text.h"

namespace rubus::io {
namespace {

std::string next_time(std::string_view text, const std::string& zone, std::string_view after) {
  WallTime time;
  EXPECT_EQ(go_parse_time(after, time), "");
  const std::optional<SchedulePattern> pattern = SchedulePattern::parse(text, !zone.empty());
  const std::optional<WallTime> next =
      pattern.has_value() ? pattern->next(time, load_time_zone(zone, time).value()) : std::nullopt;
  return next.has_value() ? go_time_text(*next) : "none";
}

TEST(SchedulePatterns, follow_the_calendar_and_daylight_saving) {
  const std::string_view saturday = "2027-03-27T12:00:00Z";  // Europe changes the next night
  EXPECT_EQ(next_time("*/20 5-7 * * * *", "", saturday), "2027-03-27T12:05:00Z");
  EXPECT_EQ(next_time("0 0 0 29 FEB *", "", saturday), "2028-02-29T00:00:00Z");
  EXPECT_EQ(next_time("0 0 0 1 * tue", "", saturday), "2027-03-30T00:00:00Z");
  EXPECT_EQ(next_time("@daily", "Europe/Paris", saturday), "2027-03-27T23:00:00Z");
  EXPECT_EQ(next_time("0 0 0 * * mon", "Europe/Paris", saturday), "2027-03-28T22:00:00Z");
  EXPECT_EQ(next_time("0 30 2 * * *", "Europe/Paris", saturday), "2027-03-29T00:30:00Z");
  EXPECT_EQ(next_time("@yearly", "Australia/Sydney", saturday), "2027-12-31T13:00:00Z");
  EXPECT_EQ(next_time("@monthly", "Europe/Dublin", saturday), "2027-03-31T23:00:00Z");
  EXPECT_EQ(next_time("@hourly", "Asia/Kolkata", saturday), "2027-03-27T12:30:00Z");
  for (const char* const text : {"0 0 0 30 2 *", "60 * * * * *", "*/0 * * * * *", "* * * * *"}) {
    EXPECT_EQ(next_time(text, "", saturday), "none") << text;
  }
}

TEST(TimeZones, agree_with_the_c_library_around_each_change) {
  constexpr std::time_t today = 1'800'000'000;
  std::istringstream names(list_time_zones());
  int zones = 0;
  for (std::string name; names >> name; ++zones) {
    const TimeZone loaded = load_time_zone(name, WallTime() + seconds(today)).value();
    const TimeZone zone = TimeZone::decode(loaded.encode()).value();
    std::vector<std::time_t> times;
    for (const TimeZone::Period& period : zone.periods) {
      times.insert(times.end(), {period.start - 1, period.start});
    }
    for (std::time_t quarter = 0; quarter < 196; ++quarter) {
      times.push_back(today + quarter * 91 * 86'400);
    }
    ::setenv("TZ", (":" + name).c_str(), 1);
    ::tzset();
    for (const std::time_t time : times) {
      std::tm local{};
      ASSERT_EQ(zone.to_local(time) - time, ::localtime_r(&time, &local)->tm_gmtoff)
          << name << " at " << time;
    }
  }
  ::unsetenv("TZ");
  ::tzset();
  EXPECT_GT(zones, 300);
}

TEST(TimeZones, a_name_is_no_path) {
  const std::string listed = list_time_zones();
  for (const char* const name :
       {"Mars/Olympus", "Europe", "Europe//Paris", "Europe/../Asia/Tokyo", "localtime", "Local",
        "zone.tab", "right/UTC", "/usr/share/zoneinfo/UTC", "file:UTC", "Fixed/UTC+01:00:00",
        "UCT UTC"}) {
    EXPECT_FALSE(load_time_zone(name, {}).has_value()) << name;
    EXPECT_FALSE(is_listed_time_zone(listed, name)) << name;
  }
}

}  // namespace
}  // namespace rubus::io
