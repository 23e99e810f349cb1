// The API errors of STREAM.SNAPSHOT and STREAM.RESTORE, with nats-server's numbers and texts.
#pragma once

#include "engine/stream/api_error.h"

namespace rubus::api_errors {

inline constexpr ApiErrorKind backup_subject_invalid{400, 10015, "deliver subject not valid"};
inline constexpr ApiErrorKind backup_failed{500, 10064, "snapshot failed: {err}"};
inline constexpr ApiErrorKind restore_failed{500, 10062, "restore failed: {err}"};
inline constexpr ApiErrorKind restore_name_in_use{400, 10130,
                                                  "stream name already in use, cannot restore"};
// Starts the detail of a restore_failed that leaves the stream in place.
inline constexpr std::string_view restored_without =
    "the stream and its messages were restored, but not ";

}  // namespace rubus::api_errors
