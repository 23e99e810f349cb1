#include "engine/jetstream/catalogue/feature_gate.h"

#include "engine/base/text_number.h"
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

std::optional<ApiError> check_level_pending(const JetStreamContext& context, FeatureLevel level) {
  if (feature_level(context) >= level || supported_feature_level(context) < level ||
      context.catalogue->has_peer_below(level)) {
    return std::nullopt;
  }
  ApiError error = api_errors::cluster_not_available;
  error.description += ": waiting for every server to confirm feature level " + number_text(level);
  return error;
}

}  // namespace rubus
