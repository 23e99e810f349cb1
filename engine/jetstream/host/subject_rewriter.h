// SubjectRewriter: applies a transform of a stream's configuration, and follows updates of it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/routing/subject.h"
#include "engine/routing/subject_transform.h"
#include "engine/stream/stream_config.h"

namespace rubus {

class SubjectRewriter {
 public:
  // Valid until the next call. Empty if the transform does not match or gives no valid subject.
  std::string_view rewrite(const TransformConfig& config, std::string_view subject,
                           RandomStream& random) {
    if (config != config_) {
      config_ = config;
      std::string error;
      transform_ =
          SubjectTransform::make(config.source, config.destination, TransformUse::mapping, error);
    }
    split_tokens(subject, tokens_);
    if (!transform_.has_value() || !transform_->takes(tokens_)) {
      return {};
    }
    result_.clear();
    transform_->append(tokens_, random, result_);
    return is_valid_literal(result_) ? std::string_view(result_) : std::string_view();
  }
  // Whether the last transform can give another result for the same subject.
  bool is_random() const { return transform_.has_value() && transform_->is_random(); }

 private:
  TransformConfig config_;
  std::optional<SubjectTransform> transform_;
  SubjectTransform::Tokens tokens_;
  std::string result_;
};

}  // namespace rubus
