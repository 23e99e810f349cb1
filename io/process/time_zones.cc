#include "io/process/time_zones.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <vector>

namespace rubus::io {

namespace {

std::filesystem::path zone_directory() {
  const char* const configured = std::getenv("TZDIR");
  return configured != nullptr && *configured != '\0' ? configured : "/usr/share/zoneinfo";
}

// Rules out paths, Abseil's special names, and what else lies in the directory: tables,
// `localtime`, and the copies under `posix` and `right`.
bool has_zone_name_syntax(std::string_view name) {
  constexpr std::string_view letters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
  return !name.empty() && name.front() >= 'A' && name.front() <= 'Z' &&
         name.find_first_not_of(letters) == std::string_view::npos &&
         name.find("//") == std::string_view::npos;
}

}  // namespace

std::string list_time_zones() {
  namespace fs = std::filesystem;
  const fs::path root = zone_directory() / "";
  std::vector<std::string> names = {"UTC"};
  std::error_code error;
  for (fs::recursive_directory_iterator at(root, error), end; !error && at != end;
       at.increment(error)) {
    std::string name = at->path().native().substr(root.native().size());
    std::error_code ignored;
    if (!has_zone_name_syntax(name)) {
      at.disable_recursion_pending();
    } else if (name != "UTC" && at->is_regular_file(ignored)) {
      names.push_back(std::move(name));
    }
  }
  std::ranges::sort(names);
  std::string list = " ";
  for (const std::string& name : names) {
    list.append(name).push_back(' ');
  }
  return list;
}

std::optional<TimeZone> load_time_zone(const std::string& name, WallTime now) {
  if (name.empty() || name == "UTC") {
    return TimeZone();
  }
  // Abseil remembers every name that it was asked for, so it gets only those of files.
  std::error_code ignored;
  absl::TimeZone system_zone;
  if (!has_zone_name_syntax(name) ||
      !std::filesystem::is_regular_file(zone_directory() / name, ignored) ||
      !absl::LoadTimeZone(name, &system_zone)) {
    return std::nullopt;
  }
  constexpr std::int64_t year_seconds = std::int64_t{366} * 86'400;
  const std::int64_t today = now.nanoseconds / seconds(1).nanoseconds;
  TimeZone zone;
  absl::Time at = absl::FromUnixSeconds(today - year_seconds);
  absl::TimeZone::CivilTransition change;
  while (absl::ToUnixSeconds(at) < today + 50 * year_seconds) {
    zone.periods.push_back({absl::ToUnixSeconds(at), system_zone.At(at).offset});
    if (!system_zone.NextTransition(at, &change)) {
      break;
    }
    at = absl::FromCivil(change.from, absl::UTCTimeZone()) -
         absl::Seconds(zone.periods.back().offset);
  }
  return zone;
}

}  // namespace rubus::io
