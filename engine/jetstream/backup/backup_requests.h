// The bodies of STREAM.SNAPSHOT and STREAM.RESTORE.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/metadata.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

struct BackupRequest {
  std::string deliver_subject;
  bool omits_consumers = false;
  std::int64_t chunk_size = 0;
  std::int64_t window_size = 0;
};

struct RestoreRequest {
  StreamConfig config;
  archive::StreamState state;       // when the backup started
  std::optional<WallTime> created;  // an extension for `rubus import`
  // The size of the existing stream. Such a request only asks whether that could be replaced.
  std::optional<std::uint64_t> replaced_bytes;
};

std::optional<ApiError> read_request(std::string_view body, bool is_strict, BackupRequest& request);
std::optional<ApiError> read_request(std::string_view body, bool is_strict,
                                     RestoreRequest& request);

}  // namespace rubus
