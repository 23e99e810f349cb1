// Validation of counters, schedules, persist_mode, subject_transform and republish, with the error
// texts of nats-server.
#pragma once

#include <optional>
#include <string_view>

#include "engine/stream/stream_config_rules.h"

namespace rubus {

bool is_valid_transform(const TransformConfig& transform, std::string& error);
std::optional<ApiError> complete_message_features(StreamConfig& config, const StreamRules& rules);
std::optional<ApiError> complete_transforms(StreamConfig& config, const StreamRules& rules);
std::optional<ApiError> check_feature_update(const StreamConfig& now, const StreamConfig& wanted);

// The first setting that servers below feature level 2 cannot read; empty if there is none.
std::string_view first_level_2_setting(const StreamConfig& config);

}  // namespace rubus
