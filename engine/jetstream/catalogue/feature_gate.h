// The feature levels that decide what this server may write (engine/meta/feature_level.h).
#pragma once

#include "engine/meta/feature_level.h"

namespace rubus {

struct JetStreamContext;

// The highest level that this server understands and announces.
FeatureLevel supported_feature_level(const JetStreamContext& context);
// The level that new entries may use: the committed one in a cluster, else the supported one.
FeatureLevel feature_level(const JetStreamContext& context);

}  // namespace rubus
