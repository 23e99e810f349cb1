// `rubus backup --report` keeps the start time of an account's last complete backup in the metadata
// of an empty stream, so that it is replicated and the servers can export its age (ADR 93).
#pragma once

#include <optional>
#include <string_view>

#include "engine/stream/stream_config.h"
#include "engine/text/go_text.h"

namespace rubus {

inline constexpr std::string_view backup_report_stream = "RUBUS_BACKUP";
inline constexpr std::string_view backup_report_key = "last_backup";  // a time in RFC 3339

inline std::optional<WallTime> reported_backup_time(const StreamConfig& config) {
  if (config.name != backup_report_stream) {
    return std::nullopt;
  }
  for (const auto& [key, value] : config.metadata) {
    WallTime time;
    if (key == backup_report_key && go_parse_time(value, time).empty() && time.nanoseconds > 0) {
      return time;
    }
  }
  return std::nullopt;
}

}  // namespace rubus
