#include "engine/consumer/consumer_config_rules.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/sorted.h"
#include "engine/base/text_number.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/routing/pattern_set.h"
#include "engine/routing/subject.h"
#include "engine/stream/asset_metadata.h"
#include "engine/stream/asset_name.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::int64_t max_waiting_default = 512;
constexpr std::int64_t max_ack_pending_default = 1000;
constexpr std::size_t backoff_max = 1000;  // every answer about the consumer tells them
constexpr Duration inactive_threshold_default = seconds(5);  // of ephemerals

using Refusal = std::optional<ApiError>;
using Check = Refusal (*)(const ConsumerConfig& config, const StreamConfig& stream,
                          const ConsumerRules& rules);

ApiError invalid(std::string_view text) { return api_errors::stream_invalid_config.with(text); }

std::span<const std::string> filters_of(const ConsumerConfig& config) {
  if (!config.filter_subject.empty()) {
    return {&config.filter_subject, 1};
  }
  return config.filter_subjects;
}

// Values below what means "no bound"; pedantic clients shall not say them.
Refusal complete_bounds(ConsumerConfig& config, bool is_pedantic) {
  struct Bound {
    std::string_view name;
    std::int64_t* value;
    std::int64_t none;
  };
  const Bound bounds[] = {
      {"max_deliver", &config.max_deliver, -1},
      {"max_waiting", &config.max_waiting, 0},
      {"max_ack_pending", &config.max_ack_pending, -1},
      {"max_batch", &config.max_batch, 0},
      {"max_expires", &config.max_expires.nanoseconds, 0},
      {"max_bytes", &config.max_bytes, 0},
      {"idle_heartbeat", &config.idle_heartbeat.nanoseconds, 0},
      {"inactive_threshold", &config.inactive_threshold.nanoseconds, 0},
      {"priority_timeout", &config.priority_timeout.nanoseconds, 0},
  };
  for (const Bound& bound : bounds) {
    if (*bound.value >= bound.none) {
      continue;
    }
    if (is_pedantic) {
      return api_errors::pedantic.with(std::string(bound.name) + (bound.none == 0
                                                                      ? " must not be negative"
                                                                      : " must be set to -1"));
    }
    *bound.value = bound.none;
  }
  if (config.max_deliver == 0) {
    config.max_deliver = -1;
  }
  return std::nullopt;
}

// A mirror or source cannot choose its settings, and its consumer must outlast an outage.
ConsumerLimits limits_on(const ConsumerConfig& config, const StreamConfig& stream) {
  const bool is_copy = (config.is_direct && config.ack_policy == AckPolicy::none) ||
                       (config.is_sourcing && config.ack_policy == AckPolicy::flow_control);
  return is_copy ? ConsumerLimits() : stream.consumer_limits;
}

Refusal complete_from_stream(ConsumerConfig& config, const ConsumerLimits& limits,
                             bool is_pedantic) {
  if (config.max_ack_pending == 0) {
    if (is_pedantic && limits.max_ack_pending > 0) {
      return api_errors::pedantic.with(
          "max_ack_pending must be set if it's configured in stream limits");
    }
    config.max_ack_pending = limits.max_ack_pending;
  }
  if (config.inactive_threshold == Duration{}) {
    if (is_pedantic && limits.inactive_threshold > Duration{}) {
      return api_errors::pedantic.with(
          "inactive_threshold must be set if it's configured in stream limits");
    }
    config.inactive_threshold = limits.inactive_threshold;
  }
  return std::nullopt;
}

Refusal complete_defaults(ConsumerConfig& config, const StreamConfig& stream,
                          const ConsumerRules& rules) {
  if (Refusal refusal = complete_bounds(config, rules.is_pedantic)) {
    return refusal;
  }
  const bool has_acks = config.ack_policy != AckPolicy::none;
  if (!config.is_push() && config.max_waiting == 0) {
    config.max_waiting = max_waiting_default;
  }
  if (has_acks && config.ack_policy != AckPolicy::flow_control && config.ack_wait == Duration{}) {
    config.ack_wait = ack_wait_default;
  }
  if (!config.backoff.empty()) {
    if (rules.is_pedantic && config.ack_wait != config.backoff.front()) {
      return api_errors::pedantic.with("first backoff value has to equal batch AckWait");
    }
    config.ack_wait = config.backoff.front();
  }
  if (Refusal refusal =
          complete_from_stream(config, limits_on(config, stream), rules.is_pedantic)) {
    return refusal;
  }
  if (has_acks && config.max_ack_pending == 0) {
    config.max_ack_pending = rules.max_ack_pending > 0
                                 ? std::min(max_ack_pending_default, rules.max_ack_pending)
                                 : max_ack_pending_default;
  }
  if (!config.is_push() && config.max_batch == 0 && rules.max_batch > 0) {
    if (rules.is_pedantic) {
      return api_errors::pedantic.with(
          "max_request_batch must be set if it's JetStream limits are set");
    }
    config.max_batch = rules.max_batch;
  }
  set_feature_defaults(config, rules.is_pedantic);
  return std::nullopt;
}

Refusal check_replicas(const ConsumerConfig& config, const StreamConfig& stream,
                       const ConsumerRules& rules) {
  if (!rules.is_clustered && config.replicas > 1) {
    return api_errors::replicas_need_cluster;
  }
  if (!config.name.empty() && !is_valid_asset_name(config.name)) {
    return invalid("consumer name can not contain '.', '*', '>', '\\', '/'");
  }
  if (!config.durable_name.empty() && !is_valid_asset_name(config.durable_name)) {
    return invalid("consumer durable name can not contain '.', '*', '>', '\\', '/'");
  }
  if (config.replicas > stream.replicas) {
    return api_errors::consumer_replicas_exceed_stream;
  }
  if (config.replicas < 0) {
    return api_errors::negative_replicas;
  }
  if (stream.retention != Retention::limits && config.replicas != 0 &&
      config.replicas != stream.replicas) {
    return api_errors::consumer_replicas_differ;
  }
  return std::nullopt;
}

Refusal check_acks(const ConsumerConfig& config, const StreamConfig& /*stream*/,
                   const ConsumerRules& /*rules*/) {
  if (config.backoff.size() > backoff_max) {
    return invalid("more than " + number_text(backoff_max) + " backoff values are not supported");
  }
  if (std::any_of(config.backoff.begin(), config.backoff.end(),
                  [](Duration delay) { return delay < Duration{}; })) {
    return api_errors::backoff_negative;
  }
  if (config.ack_wait < Duration{}) {
    return api_errors::ack_wait_negative;
  }
  if (Refusal refusal = check_flow_control_acks(config)) {
    return refusal;
  }
  if (config.max_deliver != -1 &&
      config.backoff.size() > static_cast<std::uint64_t>(config.max_deliver)) {
    return api_errors::max_deliver_below_backoff;
  }
  if (config.description.size() > asset_description_size_max) {
    return api_errors::consumer_description_too_long.with(number_text(asset_description_size_max));
  }
  return std::nullopt;
}

Refusal check_push(const ConsumerConfig& config, const StreamConfig& stream) {
  if (has_wildcard(config.deliver_subject)) {
    return api_errors::deliver_subject_has_wildcards;
  }
  if (!is_valid_subject(config.deliver_subject)) {
    return api_errors::deliver_subject_invalid;
  }
  if (std::any_of(stream.subjects.begin(), stream.subjects.end(),
                  [&config](const std::string& subject) {
                    return is_subset(config.deliver_subject, subject);
                  })) {
    return api_errors::deliver_subject_cycle;
  }
  if (config.max_waiting != 0) {
    return api_errors::push_with_max_waiting;
  }
  if (config.max_ack_pending > 0 && config.ack_policy == AckPolicy::none) {
    return api_errors::max_ack_pending_without_acks;
  }
  if (config.idle_heartbeat > Duration{} && config.idle_heartbeat < milliseconds(100)) {
    return api_errors::heartbeat_too_small;
  }
  return std::nullopt;
}

Refusal check_pull(const ConsumerConfig& config, const StreamConfig& stream,
                   const ConsumerRules& rules) {
  if (config.ack_policy == AckPolicy::none && stream.retention == Retention::workqueue) {
    return api_errors::pull_needs_acks;
  }
  if (config.rate_limit > 0) {
    return api_errors::pull_with_rate_limit;
  }
  if (config.idle_heartbeat > Duration{}) {
    return api_errors::heartbeat_needs_push;
  }
  if (config.flow_control) {
    return api_errors::flow_control_needs_push;
  }
  if (config.max_expires != Duration{} && config.max_expires < milliseconds(1)) {
    return api_errors::max_expires_too_small;
  }
  if (rules.max_batch > 0 && config.max_batch > rules.max_batch) {
    return api_errors::max_batch_exceeded.with(
        number_text(static_cast<std::uint64_t>(rules.max_batch)));
  }
  return std::nullopt;
}

Refusal check_delivery(const ConsumerConfig& config, const StreamConfig& stream,
                       const ConsumerRules& rules) {
  return config.is_push() ? check_push(config, stream) : check_pull(config, stream, rules);
}

Refusal check_limits(const ConsumerConfig& config, const StreamConfig& stream,
                     const ConsumerRules& rules) {
  const ConsumerLimits limits = limits_on(config, stream);
  for (const std::int64_t limit : {rules.max_ack_pending, limits.max_ack_pending}) {
    if (limit > 0 && config.max_ack_pending > limit) {
      return api_errors::max_ack_pending_exceeded.with(
          number_text(static_cast<std::uint64_t>(limit)));
    }
  }
  const Duration longest = limits.inactive_threshold;
  if (longest > Duration{} && config.inactive_threshold > longest) {
    return api_errors::inactive_threshold_exceeded.with(go_duration_text(longest));
  }
  return check_direct(config);
}

Refusal check_filters(const ConsumerConfig& config, const StreamConfig& /*stream*/,
                      const ConsumerRules& /*rules*/) {
  const std::vector<std::string>& filters = config.filter_subjects;
  if (!config.filter_subject.empty()) {
    if (!filters.empty()) {
      return api_errors::filter_subject_twice;
    }
    return is_valid_subject(config.filter_subject) ? Refusal() : invalid("invalid subject");
  }
  if (std::find(filters.begin(), filters.end(), "") != filters.end()) {
    return api_errors::filter_empty;
  }
  if (filters.size() > subjects_max) {
    return invalid("more than " + number_text(subjects_max) + " filters are not supported");
  }
  PatternSet all;
  SortedSet<std::string_view> doubles;
  for (const std::string& filter : filters) {
    if (!all.add(filter)) {
      doubles.insert(filter);
    }
  }
  for (const std::string& filter : filters) {
    if (!is_valid_subject(filter)) {
      return invalid("invalid subject");
    }
    // Two may meet, as a.* and *.b do, but none may be of no use.
    if (doubles.contains(filter) || all.has_wider(filter)) {
      return api_errors::filters_overlap;
    }
    if (all.takes_too_long()) {
      return invalid(PatternSet::complaint);
    }
  }
  return std::nullopt;
}

Refusal check_start(const ConsumerConfig& config, const StreamConfig& /*stream*/,
                    const ConsumerRules& /*rules*/) {
  constexpr std::string_view names[] = {
      "all", "last", "new", "by start sequence", "by start time", "last per subject"};
  const auto refusal = [&config, &names](std::string_view what, std::string_view is_wrong) {
    std::string text = "consumer delivery policy is deliver ";
    text.append(names[static_cast<std::size_t>(config.deliver_policy)]).append(", but optional ");
    return api_errors::invalid_deliver_policy.with(text.append(what).append(is_wrong));
  };
  const bool by_sequence = config.deliver_policy == DeliverPolicy::by_start_sequence;
  const bool by_time = config.deliver_policy == DeliverPolicy::by_start_time;
  if (by_sequence && config.start_sequence == 0) {
    return refusal("start sequence", " is not set");
  }
  if (by_time && !config.start_time.has_value()) {
    return refusal("start time", " is not set");
  }
  if (!by_sequence && config.start_sequence > 0) {
    return refusal(by_time ? "start start sequence" : "start sequence", " is also set");
  }
  if (!by_time && config.start_time.has_value()) {
    return refusal("start time", " is also set");
  }
  if (config.deliver_policy == DeliverPolicy::last_per_subject && filters_of(config).empty()) {
    return refusal("filter subject", " is not set");
  }
  return std::nullopt;
}

Refusal check_rest(const ConsumerConfig& config, const StreamConfig& /*stream*/,
                   const ConsumerRules& /*rules*/) {
  if (!config.sample_frequency.empty()) {
    std::string_view percent = config.sample_frequency;
    percent.remove_suffix(percent.back() == '%' ? 1 : 0);
    std::int64_t value = 0;
    const NumberFault fault = go_parse_integer(percent, value);
    if (fault != NumberFault::none) {
      return api_errors::invalid_sampling.with(
          "strconv.Atoi: parsing " + go_quoted(percent) +
          (fault == NumberFault::syntax ? ": invalid syntax" : ": value out of range"));
    }
    if (value < 0) {
      return api_errors::invalid_sampling.with("<nil>");
    }
  }
  if (config.flow_control && config.idle_heartbeat == Duration{}) {
    return api_errors::flow_control_needs_heartbeats;
  }
  if (size_of(config.metadata) > metadata_size_max) {
    return api_errors::consumer_metadata_too_large.with("128KB");
  }
  if (config.durable_name.size() > asset_name_size_max) {
    return api_errors::consumer_name_too_long.with(number_text(asset_name_size_max));
  }
  if (config.name.size() > asset_name_size_max) {
    return api_errors::consumer_create_failed.with("error creating store for consumer");
  }
  return check_priority(config);
}

}  // namespace

std::optional<ApiError> settle_names(const ConsumerAddress& address, ConsumerRequest& request) {
  ConsumerConfig& config = request.config;
  if (address.stream != request.stream_name) {
    return api_errors::stream_name_mismatch;
  }
  if (has_path_separator(address.consumer.empty() ? config.name : address.consumer)) {
    return api_errors::consumer_name_has_path;
  }
  if (address.is_durable_form && config.durable_name.empty()) {
    return api_errors::durable_name_missing;
  }
  if (!config.durable_name.empty()) {
    if (address.consumer.empty()) {
      return api_errors::durable_name_unexpected;
    }
    if (address.consumer != config.durable_name) {
      return api_errors::durable_name_mismatch;
    }
  }
  if (!address.consumer.empty()) {
    config.name = address.consumer;
  }
  if (!address.filter.empty()) {
    if (!config.filter_subjects.empty()) {
      return api_errors::filters_in_subject;
    }
    if (config.filter_subject != address.filter) {
      return api_errors::filter_mismatch;
    }
  }
  return std::nullopt;
}

std::optional<ApiError> complete(ConsumerConfig& config, const StreamConfig& stream,
                                 const ConsumerRules& rules) {
  if (Refusal refusal = complete_defaults(config, stream, rules)) {
    return refusal;
  }
  for (const Check check : {check_replicas, check_acks, check_delivery, check_limits, check_filters,
                            check_start, check_rest}) {
    if (Refusal refusal = check(config, stream, rules)) {
      return refusal;
    }
  }
  if (config.durable_name.empty() && config.inactive_threshold == Duration{}) {
    config.inactive_threshold = inactive_threshold_default;
  }
  ensure(config.max_deliver != 0, "a complete consumer delivers");
  ensure(config.is_push() == (config.max_waiting == 0), "who pulls, waits");
  return std::nullopt;
}

std::optional<ApiError> check_update(const ConsumerConfig& now, ConsumerConfig& wanted,
                                     ConsumerAction action, bool is_bound) {
  ensure(now.max_deliver != 0 && wanted.max_deliver != 0, "only complete ones can be compared");
  wanted.pause_until = now.pause_until;
  wanted.settings = now.settings;  // resolved afterwards, so a changed policy is no conflict
  if (wanted.is_sourcing && !wanted.durable_name.empty()) {  // it resumes at its ack floor
    wanted.deliver_policy = now.deliver_policy;
    wanted.start_sequence = now.start_sequence;
    wanted.start_time = now.start_time;
    wanted.start_zone = now.start_zone;
  }
  if (action == ConsumerAction::create && wanted != now) {
    return api_errors::consumer_exists;
  }
  struct Fixed {
    bool has_changed;
    std::string_view name;
  };
  const Fixed fixed[] = {
      {now.deliver_policy != wanted.deliver_policy, "deliver policy"},
      {now.in_memory != wanted.in_memory, "storage type"},
      {now.is_direct != wanted.is_direct, "direct"},
      {now.is_sourcing != wanted.is_sourcing, "sourcing"},
      {now.start_sequence != wanted.start_sequence, "start sequence"},
      {now.start_time != wanted.start_time, "start time"},
      {now.ack_policy != wanted.ack_policy, "ack policy"},
      {now.replay_policy != wanted.replay_policy, "replay policy"},
      {now.idle_heartbeat != wanted.idle_heartbeat, "heart beats"},
      {now.flow_control != wanted.flow_control, "flow control"},
  };
  for (const Fixed& field : fixed) {
    if (field.has_changed) {
      return api_errors::consumer_create_failed.with(std::string(field.name) +
                                                     " can not be updated");
    }
  }
  if (now.is_push() != wanted.is_push()) {
    return api_errors::consumer_create_failed.with(
        now.is_push() ? "can not update push consumer to pull based"
                      : "can not update pull consumer to push based");
  }
  if (is_bound && now.deliver_subject != wanted.deliver_subject) {
    return api_errors::consumer_name_in_use;
  }
  if (now.max_waiting != wanted.max_waiting) {
    return api_errors::consumer_create_failed.with("max waiting can not be updated");
  }
  return std::nullopt;
}

std::optional<ApiError> check_beside(const ConsumerConfig& config, const StreamConfig& stream,
                                     std::span<const ConsumerConfig* const> others) {
  if (stream.retention != Retention::workqueue || config.feeds_stream()) {
    return std::nullopt;
  }
  if (config.ack_policy != AckPolicy::explicit_acks &&
      config.ack_policy != AckPolicy::flow_control) {
    return api_errors::workqueue_needs_explicit_acks;
  }
  if (config.deliver_policy != DeliverPolicy::all) {
    return api_errors::workqueue_needs_deliver_all;
  }
  const std::span<const std::string> filters = filters_of(config);
  if (filters.empty() && !others.empty()) {
    return api_errors::workqueue_has_unfiltered;
  }
  const PatternSet wanted(filters);
  for (const ConsumerConfig* other : others) {
    const std::span<const std::string> taken = filters_of(*other);
    if (taken.empty() || wanted.overlaps(taken)) {
      return api_errors::workqueue_filter_not_unique;
    }
    if (wanted.takes_too_long()) {
      return invalid(PatternSet::complaint);
    }
  }
  return std::nullopt;
}

int required_level(const ConsumerConfig& config) {
  if (config.ack_policy == AckPolicy::flow_control) {
    return 4;
  }
  return config.pause_until.has_value() || config.priority_policy != PriorityPolicy::none ? 1 : 0;
}

std::optional<ConsumerConfig> scaled_with(const ConsumerConfig& config,
                                          const StreamConfig& stream) {
  if (config.replicas == 0 || config.replicas == stream.replicas ||
      (config.replicas < stream.replicas && stream.retention == Retention::limits)) {
    return std::nullopt;
  }
  ConsumerConfig scaled = config;
  scaled.replicas = static_cast<std::int32_t>(stream.replicas);
  return scaled;
}

}  // namespace rubus
