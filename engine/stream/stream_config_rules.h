// What a stream may be: defaults are filled in, and what makes no sense is refused with the words
// and in the order of nats-server.
//
// Pure: all that is judged here needs no other stream but for subjects_collide(). The order for a
// request is, for CREATE: read, check_new, complete, then (of other streams) the name and subjects;
// for UPDATE: read, complete, check_name, then find the stream, and check_update.
// Source: jetstream_api.md sections 1 and 3; checked on a running server.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

// Each is compared with each, on the shard's time.
constexpr std::size_t subjects_max = 4096;

// What the server and the account allow. 0 and below: no bound.
struct StreamRules {
  bool is_clustered = false;
  bool is_pedantic = false;  // as the request says: refuse values rather than correct them
  Duration duplicate_window_max = {};
  bool is_max_bytes_required = false;
  std::int64_t max_bytes_in_file = 0;
  std::int64_t max_bytes_in_memory = 0;
  std::int64_t max_consumers = 0;
  bool has_feature_level_2 = true;
  std::optional<ApiError> level_2_pending = std::nullopt;  // the refusal, if the lack will pass
};

// `name` is that of the request's subject.
std::optional<ApiError> check_name(std::string_view name, const StreamConfig& config);
// Also what only a new stream may not be.
std::optional<ApiError> check_new(std::string_view name, const StreamConfig& config);

std::optional<ApiError> complete(StreamConfig& config, const StreamRules& rules);

// Both are complete; `wanted` is adjusted where one change brings others (sealing).
std::optional<ApiError> check_update(const StreamConfig& now, StreamConfig& wanted);

// Some subject is matched by both; streams of an account never share one (10065).
bool subjects_collide(std::span<const std::string> a, std::span<const std::string> b);

// Level of the API that the configuration asks for.
int required_level(const StreamConfig& config);

}  // namespace rubus
