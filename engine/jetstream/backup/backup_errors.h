// The API errors of STREAM.SNAPSHOT and STREAM.RESTORE, with nats-server's numbers and texts.
#pragma once

#include "engine/stream/api_error.h"

namespace rubus::api_errors {

inline constexpr ApiErrorKind backup_subject_invalid{400, 10015, "deliver subject not valid"};
inline constexpr ApiErrorKind backup_failed{500, 10064, "snapshot failed: {err}"};
inline constexpr ApiErrorKind restore_failed{500, 10062, "restore failed: {err}"};
inline constexpr ApiErrorKind restore_name_in_use{400, 10130,
                                                  "stream name already in use, cannot restore"};

}  // namespace rubus::api_errors
