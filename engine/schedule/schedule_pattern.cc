#include "engine/schedule/schedule_pattern.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/calendar.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::int64_t per_second = 1'000'000'000;
constexpr std::int64_t per_hour = 3600;
constexpr std::int64_t per_day = 24 * per_hour;
constexpr std::int64_t last_second = std::numeric_limits<std::int64_t>::max() / per_second - 2;

enum Place : std::uint8_t { second, minute, hour, day, month, weekday };

struct Range {
  std::uint64_t low;
  std::uint64_t high;
  std::string_view names;  // three letters each
};
constexpr std::array<Range, 6> ranges = {{{0, 59, ""},
                                          {0, 59, ""},
                                          {0, 23, ""},
                                          {1, 31, ""},
                                          {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                          {0, 6, "sunmontuewedthufrisat"}}};

constexpr std::pair<std::string_view, std::string_view> aliases[] = {
    {"@hourly", "0 0 * * * *"},   {"@daily", "0 0 0 * * *"},   {"@midnight", "0 0 0 * * *"},
    {"@weekly", "0 0 0 * * 0"},   {"@monthly", "0 0 0 1 * *"}, {"@yearly", "0 0 0 1 1 *"},
    {"@annually", "0 0 0 1 1 *"},
};

// Empty at the end of `text`.
std::string_view take_word(std::string_view& text, std::string_view separators) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(separators)));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

std::optional<std::uint64_t> parse_value(std::string_view text, const Range& range) {
  for (std::size_t at = 0; text.size() == 3 && at < range.names.size(); at += 3) {
    if (std::equal(text.begin(), text.end(), range.names.substr(at).begin(),
                   [](char a, char b) { return (a | 0x20) == b; })) {
      return range.low + at / 3;
    }
  }
  const std::optional<std::uint64_t> value = parse_unsigned(text);
  return value >= range.low && value <= range.high ? value : std::nullopt;
}

}  // namespace

std::optional<SchedulePattern> SchedulePattern::parse(std::string_view text, bool has_zone) {
  constexpr std::string_view at = "@at ";
  constexpr std::string_view every = "@every ";
  SchedulePattern pattern;
  bool is_valid = false;
  if (text.starts_with(at)) {
    is_valid = !has_zone && go_parse_time(text.substr(at.size()), pattern.at_.emplace()).empty();
  } else if (text.starts_with(every)) {
    is_valid = !has_zone && go_parse_duration(text.substr(every.size()), pattern.interval_) &&
               pattern.interval_ >= seconds(1);
  } else {
    for (const auto& [alias, cron] : aliases) {
      text = text == alias ? cron : text;
    }
    is_valid = pattern.parse_cron(text);
  }
  return is_valid ? std::optional(pattern) : std::nullopt;
}

bool SchedulePattern::parse_cron(std::string_view text) {
  for (std::size_t place = 0; place < fields_.size(); ++place) {
    std::string_view list = take_word(text, " \t");
    for (auto item = take_word(list, ","); !item.empty(); item = take_word(list, ",")) {
      if (!parse_item(item, place)) {
        return false;
      }
    }
    if (fields_[place].values == 0) {
      return false;
    }
  }
  return take_word(text, " \t").empty();
}

bool SchedulePattern::parse_item(std::string_view item, std::size_t place) {
  const Range& range = ranges[place];
  const std::size_t slash = item.find('/');
  const bool has_step = slash != std::string_view::npos;
  const std::uint64_t step = has_step ? parse_unsigned(item.substr(slash + 1)).value_or(0) : 1;
  const std::string_view span = item.substr(0, slash);
  const bool is_all = span == "*" || span == "?";
  const std::size_t dash = span.find('-');
  const auto first = is_all ? range.low : parse_value(span.substr(0, dash), range);
  std::optional<std::uint64_t> last = is_all || has_step ? range.high : first;
  if (dash != std::string_view::npos) {
    last = parse_value(span.substr(dash + 1), range);
  }
  if (!first.has_value() || !last.has_value() || *first > *last || step == 0) {
    return false;
  }
  Field& field = fields_[place];
  field.is_wildcard = field.is_wildcard || (is_all && step == 1);
  for (std::uint64_t value = *first; value <= *last; value += std::min<std::uint64_t>(step, 64)) {
    field.values |= std::uint64_t{1} << value;
  }
  return true;
}

// As in cron, if both the day and the weekday are restricted, either may match.
bool SchedulePattern::matches_day(std::int64_t day_number) const {
  const Date date = date_of(day_number);
  const bool by_day = fields_[day].has(date.day);
  const bool by_weekday = fields_[weekday].has(weekday_of(day_number));
  const bool needs_both = fields_[day].is_wildcard || fields_[weekday].is_wildcard;
  return fields_[month].has(date.month) &&
         (needs_both ? by_day && by_weekday : by_day || by_weekday);
}

std::optional<WallTime> SchedulePattern::resume(WallTime due, WallTime time,
                                                const TimeZone& zone) const {
  const Duration since_occurrence{
      interval_ > Duration() ? (time - due).nanoseconds % interval_.nanoseconds : 0};
  return next(time - since_occurrence, zone);
}

std::optional<WallTime> SchedulePattern::next(WallTime time, const TimeZone& zone) const {
  if (at_.has_value()) {
    return std::max(*at_, WallTime());
  }
  const std::int64_t start = std::clamp(time.nanoseconds / per_second, per_day, last_second);
  if (interval_ > Duration()) {
    const std::int64_t rounded = start + (time.nanoseconds % per_second >= per_second / 2 ? 1 : 0);
    if (interval_.nanoseconds / per_second > last_second - rounded) {
      return std::nullopt;
    }
    return WallTime{rounded * per_second} + interval_;
  }
  // Leap days are at most eight years apart.
  const std::int64_t end = std::min(last_second, start + 8 * 366 * per_day);
  for (std::int64_t utc = start + 1; utc < end;) {
    const std::int64_t local = zone.to_local(utc);
    const std::int64_t to_next_hour = per_hour - local % per_hour;
    if (!matches_day(local / per_day)) {
      // Stop short of midnight, because daylight saving may shorten the day.
      utc += std::max(to_next_hour, per_day - 2 * per_hour - local % per_day);
    } else if (!fields_[hour].has(local % per_day / per_hour)) {
      utc += to_next_hour;
    } else if (!fields_[minute].has(local % per_hour / 60)) {
      utc += 60 - local % 60;
    } else if (!fields_[second].has(local % 60)) {
      ++utc;
    } else {
      return WallTime{utc * per_second};
    }
  }
  return std::nullopt;
}

}  // namespace rubus
