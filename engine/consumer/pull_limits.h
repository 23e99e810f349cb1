// The limits that a consumer's configuration puts on a pull request.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/text_number.h"
#include "engine/consumer/consumer_config.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/consumer/pull_request.h"
#include "engine/text/go_text.h"

namespace rubus {

inline std::string_view priority_refusal(const ConsumerConfig& config, const PullRequest& request) {
  if ((request.min_pending != 0 || request.min_ack_pending != 0) &&
      config.priority_policy != PriorityPolicy::overflow) {
    return "400 Bad Request - Not a Overflow Priority consumer";
  }
  if (!request.pin.empty() && config.priority_policy != PriorityPolicy::pinned_client) {
    return "400 Bad Request - Not a Pinned Client Priority consumer";
  }
  if (request.priority < 0 || request.priority > 9) {
    return "400 Bad Request - Priority must be between 0 and 9";
  }
  if (config.priority_policy == PriorityPolicy::none || has_priority_group(config, request.group)) {
    return {};
  }
  return request.group.empty() ? "400 Bad Request - Priority Group missing"
                               : "400 Bad Request - Invalid Priority Group";
}

// The status that refuses the request; empty if it is within the limits.
inline std::string pull_refusal(const ConsumerConfig& config, const PullRequest& request) {
  if (config.is_push()) {
    return "409 Consumer is push based";
  }
  if (config.max_batch > 0 && request.batch > config.max_batch) {
    return "409 Exceeded MaxRequestBatch of " +
           number_text(static_cast<std::uint64_t>(config.max_batch));
  }
  if (config.max_expires.nanoseconds > 0 && request.expires > config.max_expires) {
    return "409 Exceeded MaxRequestExpires of " + go_duration_text(config.max_expires);
  }
  if (config.max_bytes > 0 && request.max_bytes > config.max_bytes) {
    return "409 Exceeded MaxRequestMaxBytes of " +
           number_text(static_cast<std::uint64_t>(config.max_bytes));
  }
  return {};
}

}  // namespace rubus
