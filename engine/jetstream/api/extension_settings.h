// Settings that nats-server lacks. A client gives them as `rubus.*` metadata, and an operator as a
// policy. The server that takes the request resolves them into the configuration. See ADR 85.
#pragma once

#include <optional>
#include <string_view>

#include "engine/consumer/consumer_config.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

class StreamHost;
struct JetStreamContext;

// Sets the resolved fields of a complete configuration. `current` is null for a new stream.
std::optional<ApiError> resolve_settings(JetStreamContext& context, std::string_view account,
                                         const StreamConfig* current, StreamConfig& config);

// The same for a consumer.
std::optional<ApiError> resolve_settings(JetStreamContext& context, const StreamHost& home,
                                         std::string_view name, const ConsumerConfig* current,
                                         ConsumerConfig& config);
// For a change that nothing can refuse any more.
void log_changed_settings(JetStreamContext& context, const StreamHost& home, std::string_view name,
                          const ConsumerSettings& before, const ConsumerSettings& after);
// A restore keeps a consumer whose settings are refused, without them, and logs why. It fails
// only if the refusal will pass.
std::optional<ApiError> resolve_restored_settings(JetStreamContext& context, const StreamHost& home,
                                                  std::string_view name, ConsumerConfig& config);

}  // namespace rubus
