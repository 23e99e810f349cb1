// The feature levels that decide what this server may write (engine/meta/feature_level.h).
#pragma once

#include <optional>

#include "engine/meta/feature_level.h"
#include "engine/stream/api_error.h"

namespace rubus {

struct JetStreamContext;

// The highest level that this server understands and announces.
FeatureLevel supported_feature_level(const JetStreamContext& context);
// The level that new entries may use: the committed one in a cluster, else the supported one.
FeatureLevel feature_level(const JetStreamContext& context);
// Error 10008, which clients retry, if this server has not seen `level` committed but knows of no
// server that lacks it. Ask this before refusing a request for good, or dropping a setting.
std::optional<ApiError> check_level_pending(const JetStreamContext& context, FeatureLevel level);

}  // namespace rubus
