// Settings that nats-server lacks. A client gives them as `rubus.*` metadata, and an operator as a
// policy. The server that takes the request resolves them into the configuration. See ADR 85.
#pragma once

#include <optional>
#include <string_view>

#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

struct JetStreamContext;

// Sets the resolved fields of a complete configuration. `current` is null for a new stream.
std::optional<ApiError> resolve_settings(JetStreamContext& context, std::string_view account,
                                         const StreamConfig* current, StreamConfig& config);

// Consumers have no such settings, so each `rubus.*` key is logged as unknown.
void log_unknown_consumer_settings(JetStreamContext& context, std::string_view stream,
                                   std::string_view consumer, const Metadata& metadata);

}  // namespace rubus
