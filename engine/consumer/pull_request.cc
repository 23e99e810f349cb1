#include "engine/consumer/pull_request.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

std::string read_options(std::string_view json, PullRequest& request) {
  const GoField fields[] = {
      {"expires", &request.expires},
      {"batch", GoInt{&request.batch}},
      {"max_bytes", GoInt{&request.max_bytes}},
      {"no_wait", &request.no_wait},
      {"idle_heartbeat", &request.idle_heartbeat},
      {"group", &request.group},
      {"min_pending", &request.min_pending},
      {"min_ack_pending", &request.min_ack_pending},
      {"id", &request.pin},
      {"priority", GoInt{&request.priority}},
  };
  std::string complaint = read_go_json(json, false, {"JSApiConsumerGetNextRequest", fields});
  if (!complaint.empty()) {
    return complaint;
  }
  if (request.idle_heartbeat > Duration{} && request.idle_heartbeat > request.expires / 2) {
    return "heartbeat value too large";
  }
  return {};
}

}  // namespace

PullRequest rest_of(PullRequest request, std::int64_t messages_left, std::int64_t bytes_left,
                    Duration time_left) {
  // A no_wait request waits only for its first message.
  request.expires = request.no_wait && messages_left < request.batch ? Duration() : time_left;
  request.idle_heartbeat = std::min(request.idle_heartbeat, request.expires / 2);
  request.batch = std::min(request.batch, messages_left);
  request.max_bytes = std::clamp<std::int64_t>(bytes_left, 0, request.max_bytes);
  return request;
}

std::string pull_request_text(const PullRequest& request) {
  std::string text;
  if (request.priority == no_priority) {
    append_number(text, request.batch);
    return text;
  }
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.number("batch", request.batch);
  json.number_if_set("max_bytes", request.max_bytes);
  json.number_if_set("expires", request.expires.nanoseconds);
  json.number_if_set("idle_heartbeat", request.idle_heartbeat.nanoseconds);
  json.truth_if_set("no_wait", request.no_wait);
  json.text_if_set("group", request.group);
  json.text_if_set("id", request.pin);
  json.number_if_set("min_pending", request.min_pending);
  json.number_if_set("min_ack_pending", request.min_ack_pending);
  json.number_if_set("priority", request.priority);
  json.end_object();
  return text;
}

bool has_pull_options(std::string_view body) { return go_trim_space(body).starts_with('{'); }

std::string read_pull_request(std::string_view body, PullRequest& request) {
  const std::string_view text = go_trim_space(body);
  if (has_pull_options(text)) {
    const std::string complaint = read_options(text, request);
    if (!complaint.empty()) {
      return "400 Bad Request - " + complaint;
    }
  } else if (std::int64_t batch = 0; go_parse_integer(text, batch) == NumberFault::none) {
    request.batch = batch;
  }
  request.batch = std::max<std::int64_t>(request.batch, 1);
  request.max_bytes = std::max<std::int64_t>(request.max_bytes, 0);
  request.idle_heartbeat = std::max(request.idle_heartbeat, Duration{});
  return {};
}

std::string_view priority_refusal(const ConsumerConfig& config, const PullRequest& request) {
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

std::string pull_refusal(const ConsumerConfig& config, const PullRequest& request) {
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
