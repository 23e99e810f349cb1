// Validation of mirrors and sources, with the error codes and texts of nats-server.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "engine/stream/stream_config_rules.h"

namespace rubus {

inline constexpr std::size_t sources_max = 1024;
inline constexpr std::size_t source_transforms_max = 64;

// "FILTERS DESTINATIONS" as in the Nats-Stream-Source header. With the origin, it identifies a
// source.
std::string source_selection(const SourceConfig& source);

std::optional<ApiError> check_mirror_and_sources(StreamConfig& config, const StreamRules& rules);
std::optional<ApiError> check_mirror_update(const StreamConfig& now, const StreamConfig& wanted);

// Returns another stream of the account, or null.
using FindStream = std::function<const StreamConfig*(std::string_view name)>;
// Refuses a stream whose messages would come back to it.
std::optional<ApiError> check_source_cycle(const StreamConfig& config, const FindStream& find);
// The checks that depend on the origins. A mirror takes mirror_direct from its origin.
std::optional<ApiError> complete_from_origins(StreamConfig& config, const FindStream& find,
                                              bool is_pedantic);

}  // namespace rubus
