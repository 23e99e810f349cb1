// Conversions between dates and days since 1970-01-01.
#pragma once

#include <cstdint>

namespace rubus {

struct Date {
  std::int64_t year = 0;
  std::int64_t month = 0;
  std::int64_t day = 0;
};

// Proleptic Gregorian calendar. Years are counted from March, so that the leap day is the last day
// of a year and a 400-year era always has 146097 days.
inline Date date_of(std::int64_t day_number) {
  constexpr std::int64_t days_per_era = 146'097;
  const std::int64_t days = day_number + 719'468;  // since 0000-03-01
  const std::int64_t era = (days >= 0 ? days : days - (days_per_era - 1)) / days_per_era;
  const std::int64_t of_era = days - era * days_per_era;
  const std::int64_t year_of_era =
      (of_era - of_era / 1460 + of_era / 36'524 - of_era / 146'096) / 365;
  const std::int64_t of_year = of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
  const std::int64_t month_from_march = (5 * of_year + 2) / 153;
  Date date;
  date.day = of_year - (153 * month_from_march + 2) / 5 + 1;
  date.month = month_from_march < 10 ? month_from_march + 3 : month_from_march - 9;
  date.year = era * 400 + year_of_era + (date.month <= 2 ? 1 : 0);
  return date;
}

inline std::int64_t days_since_1970(std::int64_t year, std::int64_t month, std::int64_t day) {
  year -= month <= 2 ? 1 : 0;  // never below -1
  const std::int64_t era = (year >= 0 ? year : year - 399) / 400;
  const std::int64_t year_of_era = year - era * 400;
  const std::int64_t day_of_year = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1;
  return era * 146'097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year -
         719'468;
}

// 0 is Sunday.
inline std::int64_t weekday_of(std::int64_t day_number) { return (day_number % 7 + 11) % 7; }

}  // namespace rubus
