#include "engine/consumer/consumer_config_json.h"

#include <algorithm>
#include <array>
#include <limits>

#include "engine/consumer/consumer_config_rules.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

// The last stands for the first.
constexpr std::array<std::string_view, 7> deliver_policies = {
    "all", "last", "new", "by_start_sequence", "by_start_time", "last_per_subject", "undefined"};
constexpr std::array<std::string_view, 4> ack_policies = {"none", "all", "explicit",
                                                          "flow_control"};
constexpr std::array<std::string_view, 2> replay_policies = {"instant", "original"};
constexpr std::array<std::string_view, 4> priority_policies = {"none", "overflow", "pinned_client",
                                                               "prioritized"};
constexpr std::array<std::string_view, 3> actions = {"", "create", "update"};

void write_time_if_set(JsonWriter& json, std::string_view key, std::optional<WallTime> time,
                       WrittenZone zone = {}) {
  if (time.has_value()) {
    json.text(key, go_time_text(*time, zone.minutes));
  }
}

void write_backoff(JsonWriter& json, std::span<const Duration> backoff) {
  if (backoff.empty()) {
    return;
  }
  json.begin_array("backoff");
  for (const Duration delay : backoff) {
    json.number({}, delay.nanoseconds);
  }
  json.end_array();
}

std::optional<ApiError> read_settled_request(std::string_view json, bool is_strict, bool is_stored,
                                             ConsumerRequest& request) {
  ConsumerConfig& config = request.config;
  std::int64_t replicas = config.replicas;
  const GoField config_fields[] = {
      {"durable_name", &config.durable_name},
      {"name", &config.name},
      {"description", &config.description},
      {"deliver_policy", go_word(deliver_policies, config.deliver_policy)},
      {"opt_start_seq", &config.start_sequence},
      {"opt_start_time", GoZonedTime{&config.start_time, &config.start_zone.minutes}},
      {"ack_policy", go_word(ack_policies, config.ack_policy)},
      {"ack_wait", &config.ack_wait},
      {"max_deliver", GoInt{&config.max_deliver}},
      {"backoff", &config.backoff},
      {"filter_subject", &config.filter_subject},
      {"filter_subjects", &config.filter_subjects},
      {"replay_policy", go_word(replay_policies, config.replay_policy)},
      {"rate_limit_bps", &config.rate_limit},
      {"sample_freq", &config.sample_frequency},
      {"max_waiting", GoInt{&config.max_waiting}},
      {"max_ack_pending", GoInt{&config.max_ack_pending}},
      {"flow_control", &config.flow_control},
      {"headers_only", &config.headers_only},
      {"max_batch", GoInt{&config.max_batch}},
      {"max_expires", &config.max_expires},
      {"max_bytes", GoInt{&config.max_bytes}},
      {"deliver_subject", &config.deliver_subject},
      {"deliver_group", &config.deliver_group},
      {"idle_heartbeat", &config.idle_heartbeat},
      {"inactive_threshold", &config.inactive_threshold},
      {"num_replicas", GoInt{&replicas}},
      {"mem_storage", &config.in_memory},
      {"direct", &config.is_direct},
      {"sourcing", &config.is_sourcing},
      {"metadata", &config.metadata},
      {"pause_until", &config.pause_until},
      {"priority_groups", &config.priority_groups},
      {"priority_policy",
       go_word(priority_policies, config.priority_policy, "unknown priority policy: ")},
      {"priority_timeout", &config.priority_timeout},
  };
  const GoObject config_object{"ConsumerConfig", config_fields};
  const GoField fields[] = {
      {"stream_name", &request.stream_name},
      {"config", &config_object},
      {"action", go_word(actions, request.action, "unknown consumer action: ")},
      {"pedantic", &request.pedantic},
      {"_dead_letter", &config.settings.dead_letter},  // requests cannot set the last two
      {"_order_by", &config.settings.order_by},
  };
  const std::span<const GoField> known(fields, std::size(fields) - (is_stored ? 0 : 2));
  const std::string complaint = read_go_json(json, is_strict, {"CreateConsumerRequest", known});
  constexpr std::int64_t replicas_max = std::numeric_limits<std::int32_t>::max();
  config.replicas = static_cast<std::int32_t>(std::clamp(replicas, -replicas_max, replicas_max));
  if (!complaint.empty()) {
    return api_errors::invalid_json.with(complaint);
  }
  if (static_cast<std::size_t>(config.deliver_policy) == deliver_policies.size() - 1) {
    config.deliver_policy = DeliverPolicy::all;
  }
  if (config.pause_until.has_value() && is_go_zero(*config.pause_until)) {
    config.pause_until.reset();
  }
  settle_metadata(config.metadata);
  return std::nullopt;
}

}  // namespace

std::optional<ApiError> read_consumer_request(std::string_view json, bool is_strict,
                                              ConsumerRequest& request) {
  return read_settled_request(json, is_strict, false, request);
}

void write_consumer_config(JsonWriter& json, std::string_view key, const ConsumerConfig& config,
                           const ApiServer* server) {
  json.begin_object(key);
  json.text_if_set("durable_name", config.durable_name);
  json.text_if_set("name", config.name);
  json.text_if_set("description", config.description);
  json.text("deliver_policy", word_of(deliver_policies, config.deliver_policy));
  json.number_if_set("opt_start_seq", config.start_sequence);
  write_time_if_set(json, "opt_start_time", config.start_time, config.start_zone);
  json.text("ack_policy", word_of(ack_policies, config.ack_policy));
  json.number_if_set("ack_wait", config.ack_wait.nanoseconds);
  json.number_if_set("max_deliver", config.max_deliver);
  write_backoff(json, config.backoff);
  json.text_if_set("filter_subject", config.filter_subject);
  json.texts_if_any("filter_subjects", config.filter_subjects);
  json.text("replay_policy", word_of(replay_policies, config.replay_policy));
  json.number_if_set("rate_limit_bps", config.rate_limit);
  json.text_if_set("sample_freq", config.sample_frequency);
  json.number_if_set("max_waiting", config.max_waiting);
  json.number_if_set("max_ack_pending", config.max_ack_pending);
  json.truth_if_set("flow_control", config.flow_control);
  json.truth_if_set("headers_only", config.headers_only);
  json.number_if_set("max_batch", config.max_batch);
  json.number_if_set("max_expires", config.max_expires.nanoseconds);
  json.number_if_set("max_bytes", config.max_bytes);
  json.text_if_set("deliver_subject", config.deliver_subject);
  json.text_if_set("deliver_group", config.deliver_group);
  json.number_if_set("idle_heartbeat", config.idle_heartbeat.nanoseconds);
  json.number_if_set("inactive_threshold", config.inactive_threshold.nanoseconds);
  json.number("num_replicas", std::int64_t{config.replicas});
  json.truth_if_set("mem_storage", config.in_memory);
  json.truth_if_set("direct", config.is_direct);
  json.truth_if_set("sourcing", config.is_sourcing);
  write_metadata(json, config.metadata, required_level(config), server);
  write_time_if_set(json, "pause_until", config.pause_until);
  json.texts_if_any("priority_groups", config.priority_groups);
  if (config.priority_policy != PriorityPolicy::none) {
    json.text("priority_policy", word_of(priority_policies, config.priority_policy));
  }
  json.number_if_set("priority_timeout", config.priority_timeout.nanoseconds);
  json.end_object();
}

std::string stored_text(const ConsumerConfig& config) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_consumer_config(json, "config", config, nullptr);
  json.text_if_set("_dead_letter", config.settings.dead_letter);
  json.text_if_set("_order_by", config.settings.order_by);
  json.end_object();
  return text;
}

bool read_stored(std::string_view text, ConsumerConfig& config) {
  ConsumerRequest request;
  if (text.empty() || read_settled_request(text, true, true, request).has_value()) {
    return false;
  }
  config = std::move(request.config);
  return true;
}

}  // namespace rubus
