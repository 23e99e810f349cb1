#include "engine/consumer/consumer_feature_rules.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/stream/stream.h"

namespace rubus {

namespace {

constexpr Duration flow_control_heartbeat = seconds(1);  // the default and the minimum
constexpr Duration flow_control_heartbeat_max = seconds(60);
constexpr Duration default_pin_timeout = seconds(120);
constexpr std::size_t group_name_size_max = 16;
constexpr std::size_t groups_max = 100;  // each pull request is compared with them

constexpr ApiErrorKind direct_needs_push{400, 10090,
                                         "consumer direct requires a push based consumer"};
constexpr ApiErrorKind direct_needs_ephemeral{400, 10091,
                                              "consumer direct requires an ephemeral consumer"};
constexpr ApiErrorKind policy_without_group{
    400, 10159, "Setting PriorityPolicy requires at least one PriorityGroup to be set"};
constexpr ApiErrorKind empty_group{400, 10161, "Group name cannot be an empty string"};
constexpr ApiErrorKind invalid_group{
    400, 10162,
    "Valid priority group name must match A-Z, a-z, 0-9, -_/=)+ and may not exceed 16 characters"};
constexpr ApiErrorKind push_with_group{400, 10178,
                                       "priority groups can not be used with push consumers"};
constexpr ApiErrorKind group_without_policy{
    400, 10196, "consumer can not have priority groups when policy is none"};
constexpr ApiErrorKind timeout_without_policy{
    400, 10197, "PinnedTTL cannot be set when PriorityPolicy is none"};

ApiError flow_control_needs(int error_code, std::string_view what) {
  return ApiErrorKind{400, error_code, "flow control ack policy requires {what}"}.with(what);
}

}  // namespace

void set_feature_defaults(ConsumerConfig& config, bool is_pedantic) {
  if (config.priority_policy == PriorityPolicy::pinned_client &&
      config.priority_timeout == Duration()) {
    config.priority_timeout = default_pin_timeout;
  }
  if (config.ack_policy == AckPolicy::flow_control && !is_pedantic) {
    config.flow_control = true;
    if (config.idle_heartbeat == Duration()) {
      config.idle_heartbeat = flow_control_heartbeat;
    }
  }
}

std::optional<ApiError> check_flow_control_acks(const ConsumerConfig& config) {
  if (config.ack_policy != AckPolicy::flow_control) {
    return std::nullopt;
  }
  if (!config.is_push()) {
    return flow_control_needs(10218, "a push based consumer");
  }
  if (!config.flow_control) {
    return flow_control_needs(10219, "flow control");
  }
  if (config.idle_heartbeat < flow_control_heartbeat ||
      config.idle_heartbeat > flow_control_heartbeat_max) {
    return api_errors::stream_invalid_config.with(
        "flow control ack policy heartbeat needs to be between 1s and 1m0s");
  }
  if (config.max_ack_pending <= 0) {
    return flow_control_needs(10220, "max ack pending");
  }
  if (config.ack_wait != Duration() || !config.backoff.empty()) {
    return flow_control_needs(10221, "unset ack wait");
  }
  if (config.max_deliver > 0) {
    return flow_control_needs(10222, "unset max deliver");
  }
  return std::nullopt;
}

std::optional<ApiError> check_direct(const ConsumerConfig& config) {
  if (config.is_direct && !config.is_push()) {
    return direct_needs_push;
  }
  if (config.is_direct && !config.durable_name.empty()) {
    return direct_needs_ephemeral;
  }
  return std::nullopt;
}

std::optional<ApiError> check_group_name(std::string_view group) {
  constexpr std::string_view allowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_/=";
  if (group.empty()) {
    return empty_group;
  }
  if (group.size() > group_name_size_max ||
      group.find_first_not_of(allowed) != std::string_view::npos) {
    return invalid_group;
  }
  return std::nullopt;
}

std::optional<ApiError> check_priority(const ConsumerConfig& config) {
  if (config.priority_policy == PriorityPolicy::none) {
    if (!config.priority_groups.empty()) {
      return group_without_policy;
    }
    if (config.priority_timeout > Duration()) {
      return timeout_without_policy;
    }
    return std::nullopt;
  }
  if (config.is_push()) {
    return push_with_group;
  }
  if (config.priority_groups.empty()) {
    return policy_without_group;
  }
  if (config.priority_groups.size() > groups_max) {
    return api_errors::stream_invalid_config.with("more than " + number_text(groups_max) +
                                                  " priority groups are not supported");
  }
  for (const std::string& group : config.priority_groups) {
    if (std::optional<ApiError> error = check_group_name(group)) {
      return error;
    }
  }
  return std::nullopt;
}

bool has_priority_group(const ConsumerConfig& config, std::string_view group) {
  const std::vector<std::string>& groups = config.priority_groups;
  return std::find(groups.begin(), groups.end(), group) != groups.end();
}

std::optional<ApiError> check_reset(const ConsumerConfig& config, const Stream& stream,
                                    std::uint64_t sequence) {
  if (sequence == 0 || config.deliver_policy == DeliverPolicy::all) {
    return std::nullopt;
  }
  if (config.deliver_policy == DeliverPolicy::by_start_sequence) {
    if (sequence < config.start_sequence) {
      return api_errors::invalid_reset.with("below start seq");
    }
  } else if (!config.start_time.has_value()) {
    return api_errors::invalid_reset.with("not allowed");
  } else if (sequence < stream.messages().first_since(*config.start_time).value_or(0)) {
    return api_errors::invalid_reset.with("below start time");
  }
  return std::nullopt;
}

void adapt_sourcing_request(ConsumerConfig& config, Retention retention, std::string_view suffix) {
  if (retention == Retention::limits) {
    config.name.append("-").append(suffix);
    return;
  }
  config.is_direct = false;
  config.durable_name = config.name;
  config.ack_policy = AckPolicy::flow_control;
  config.ack_wait = {};
  config.max_deliver = 0;
  config.inactive_threshold = {};
}

std::string_view first_level_2_setting(const ConsumerConfig& config) {
  const std::pair<bool, std::string_view> settings[] = {
      {config.is_direct, "direct"},
      {config.is_sourcing, "sourcing"},
      {config.ack_policy == AckPolicy::flow_control, "ack_policy flow_control"},
      {config.rate_limit > 0, "rate_limit_bps"},
      {config.priority_policy != PriorityPolicy::none, "priority_policy"},
  };
  for (const auto& [is_used, name] : settings) {
    if (is_used) {
      return name;
    }
  }
  return {};
}

bool may_list_all_subjects(const ConsumerConfig& config) {
  return config.deliver_policy == DeliverPolicy::last_per_subject &&
         (config.filter_subjects.empty()
              ? config.filter_subject.empty() || has_wildcard(config.filter_subject)
              : std::ranges::any_of(config.filter_subjects,
                                    [](const std::string& each) { return has_wildcard(each); }));
}

}  // namespace rubus
