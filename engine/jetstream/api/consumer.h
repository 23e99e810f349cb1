// The checks for a consumer that comes from a backup or a saved copy.
#pragma once

#include <optional>
#include <string_view>

#include "engine/consumer/consumer_config.h"
#include "engine/jetstream/api/call.h"

namespace rubus {

// The checks that no update of the stream can fail. Also fills in the defaults. Does not answer the
// call.
std::optional<ApiError> check_restored_consumer(ApiCall& call, const StreamHost& host,
                                                std::string_view name, ConsumerConfig& config);

// Whether a work queue allows `config` beside its consumers other than `name`.
std::optional<ApiError> check_work_queue_rules(const StreamHost& host, std::string_view name,
                                               const ConsumerConfig& config);

}  // namespace rubus
