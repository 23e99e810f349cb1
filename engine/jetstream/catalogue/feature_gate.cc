#include "engine/jetstream/catalogue/feature_gate.h"

#include "engine/jetstream/catalogue/catalogue_keeper.h"

namespace rubus {

FeatureLevel supported_feature_level(const JetStreamContext& context) {
  const std::int64_t limit = context.step.options->jetstream.max_feature_level;
  return limit < 0 || limit > newest_feature_level ? newest_feature_level
                                                   : static_cast<FeatureLevel>(limit);
}

FeatureLevel feature_level(const JetStreamContext& context) {
  return context.catalogue == nullptr ? supported_feature_level(context)
                                      : context.catalogue->certain().feature_level();
}

}  // namespace rubus
