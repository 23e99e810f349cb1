// The checks for a consumer that comes from a backup: those that no update of its stream can fail.
#pragma once

#include <optional>
#include <string_view>

#include "engine/consumer/consumer_config.h"
#include "engine/jetstream/api/call.h"

namespace rubus {

// Also fills in the defaults. Does not answer the call.
std::optional<ApiError> check_restored_consumer(ApiCall& call, const StreamHost& host,
                                                std::string_view name, ConsumerConfig& config);

}  // namespace rubus
