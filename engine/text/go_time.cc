// Reading what go_text.cc writes: times and durations.
#include <algorithm>
#include <array>
#include <limits>
#include <optional>

#include "engine/text/calendar.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::int64_t per_second = 1'000'000'000;

bool is_digit(char byte) { return byte >= '0' && byte <= '9'; }

// Takes `count` digits off the front; nullopt: there are fewer.
std::optional<std::int64_t> take_digits(std::string_view& text, std::size_t count) {
  if (text.size() < count || !std::all_of(text.begin(), text.begin() + count, is_digit)) {
    return std::nullopt;
  }
  std::int64_t value = 0;
  for (const char digit : text.substr(0, count)) {
    value = value * 10 + (digit - '0');
  }
  text.remove_prefix(count);
  return value;
}

// Digits behind a point, as parts of `unit`; what is smaller than one is dropped.
std::int64_t take_fraction(std::string_view& text, std::int64_t unit) {
  std::int64_t value = 0;
  while (!text.empty() && is_digit(text.front())) {
    unit /= 10;
    value += unit * (text.front() - '0');
    text.remove_prefix(1);
  }
  return value;
}

std::int64_t days_in(std::int64_t year, std::int64_t month) {
  constexpr std::array<std::int64_t, 12> days = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
  const bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
  return month == 2 && is_leap ? 29 : days[static_cast<std::size_t>(month - 1)];
}

WallTime nearest_time(std::int64_t second, std::int64_t fraction) {
  std::int64_t nanoseconds = 0;
  if (second < 0 && fraction > 0) {  // else the first times that fit would not
    ++second;
    fraction -= per_second;
  }
  if (__builtin_mul_overflow(second, per_second, &nanoseconds) ||
      __builtin_add_overflow(nanoseconds, fraction, &nanoseconds)) {
    return {second < 0 ? std::numeric_limits<std::int64_t>::min()
                       : std::numeric_limits<std::int64_t>::max()};
  }
  return {nanoseconds};
}

class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : text_(text), rest_(text) {}

  std::string read(WallTime& time, std::int16_t* zone_minutes) {
    const std::int64_t year = number("2006", "");
    const std::int64_t month = number("01", "-");
    const std::int64_t day = number("02", "-");
    const std::int64_t hour = number("15", "T");
    const std::int64_t minute = number("04", ":");
    const std::int64_t second = number("05", ":");
    std::int64_t fraction = 0;
    if (rest_.size() > 1 && (rest_[0] == '.' || rest_[0] == ',') && is_digit(rest_[1])) {
      rest_.remove_prefix(1);
      fraction = take_fraction(rest_, per_second);
    }
    const std::int64_t zone = zone_offset();
    check(month >= 1 && month <= 12, "month");
    check(complaint_.empty() && day >= 1 && day <= days_in(year, month), "day");
    check(hour < 24, "hour");
    check(minute < 60, "minute");
    check(second < 60, "second");
    if (complaint_.empty()) {
      const std::int64_t days = days_since_1970(year, month, day);
      time = nearest_time(((days * 24 + hour) * 60 + minute) * 60 + second - zone, fraction);
    }
    if (zone_minutes != nullptr) {
      *zone_minutes = static_cast<std::int16_t>(zone / 60);
    }
    return complaint_;
  }

 private:
  void complain(std::string_view element) {
    if (complaint_.empty()) {
      complaint_ = "parsing time " + go_quoted(text_) + " as \"2006-01-02T15:04:05Z07:00\"" +
                   ": cannot parse " + go_quoted(rest_) + " as " + go_quoted(element);
    }
  }

  void check(bool is_in_range, std::string_view element) {
    if (!is_in_range && complaint_.empty()) {
      complaint_ = "parsing time " + go_quoted(text_) + ": ";
      complaint_.append(element).append(" out of range");
    }
  }

  // `element` is how Go's layout writes it, with as many digits.
  std::int64_t number(std::string_view element, std::string_view separator) {
    if (rest_.substr(0, separator.size()) != separator) {
      complain(separator);
      return 0;
    }
    rest_.remove_prefix(separator.size());
    const std::optional<std::int64_t> value = take_digits(rest_, element.size());
    if (!value.has_value()) {
      complain(element);
    }
    return value.value_or(0);
  }

  // Seconds east of Greenwich; nothing may follow.
  std::int64_t zone_offset() {
    constexpr std::string_view element = "Z07:00";
    if (rest_ == "Z") {
      return 0;
    }
    std::string_view digits = rest_.substr(std::min<std::size_t>(rest_.size(), 1));
    const std::optional<std::int64_t> hours = take_digits(digits, 2);
    const bool has_colon = !digits.empty() && digits.front() == ':';
    digits.remove_prefix(has_colon ? 1 : 0);
    const std::optional<std::int64_t> minutes = take_digits(digits, 2);
    const bool has_sign = !rest_.empty() && (rest_[0] == '+' || rest_[0] == '-');
    if (!has_sign || !has_colon || !hours.has_value() || !minutes.has_value() || !digits.empty() ||
        *hours > 24 || *minutes >= 60) {
      complain(element);
      return 0;
    }
    return (*hours * 60 + *minutes) * (rest_[0] == '-' ? -60 : 60);
  }

  std::string_view text_;
  std::string_view rest_;
  std::string complaint_;
};

struct Unit {
  std::string_view name;
  std::int64_t nanoseconds;
};

// Nanoseconds in the unit that `text` begins with, which is taken off; 0: none.
std::int64_t take_unit(std::string_view& text) {
  constexpr std::array<Unit, 8> units = {{
      {"ns", 1},
      {"us", 1'000},
      {"\u00b5s", 1'000},
      {"\u03bcs", 1'000},
      {"ms", 1'000'000},
      {"s", per_second},
      {"m", 60 * per_second},
      {"h", 3600 * per_second},
  }};
  const auto is_end = [](char byte) { return byte == '.' || is_digit(byte); };
  const std::string_view name = text.substr(
      0, static_cast<std::size_t>(std::find_if(text.begin(), text.end(), is_end) - text.begin()));
  for (const Unit& unit : units) {
    if (name == unit.name) {
      text.remove_prefix(name.size());
      return unit.nanoseconds;
    }
  }
  return 0;
}

}  // namespace

std::string go_parse_time(std::string_view text, WallTime& time, std::int16_t* zone_minutes) {
  return TimeReader(text).read(time, zone_minutes);
}

bool go_parse_duration(std::string_view text, Duration& duration) {
  const bool is_negative = !text.empty() && text[0] == '-';
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) {
    text.remove_prefix(1);
  }
  std::int64_t sum = 0;
  if (text == "0") {
    duration = {};
    return true;
  }
  if (text.empty()) {
    return false;
  }
  while (!text.empty()) {
    const std::size_t size = std::min(text.find_first_not_of("0123456789"), text.size());
    std::int64_t whole = 0;
    if (size > 0 && go_parse_integer(text.substr(0, size), whole) != NumberFault::none) {
      return false;
    }
    text.remove_prefix(size);
    std::string_view fraction;
    if (!text.empty() && text[0] == '.') {
      text.remove_prefix(1);
      fraction = text.substr(0, std::min(text.find_first_not_of("0123456789"), text.size()));
      text.remove_prefix(fraction.size());
    }
    const std::int64_t unit = take_unit(text);
    if (unit == 0 || (size == 0 && fraction.empty()) ||
        __builtin_mul_overflow(whole, unit, &whole) || __builtin_add_overflow(sum, whole, &sum) ||
        __builtin_add_overflow(sum, take_fraction(fraction, unit), &sum)) {
      return false;
    }
  }
  duration = {is_negative ? -sum : sum};
  return true;
}

}  // namespace rubus
