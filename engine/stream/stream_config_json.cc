#include "engine/stream/stream_config_json.h"

#include <algorithm>
#include <array>
#include <limits>

#include "engine/stream/source_config_json.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/go_json.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

constexpr std::array<std::string_view, 3> retentions = {"limits", "interest", "workqueue"};
constexpr std::array<std::string_view, 2> discards = {"old", "new"};
constexpr std::array<std::string_view, 2> storages = {"file", "memory"};
constexpr std::array<std::string_view, 2> compressions = {"none", "s2"};
constexpr std::array<std::string_view, 3> persist_modes = {"", "default", "async"};

// Starts the stored form of such a stream. Requests cannot set it.
constexpr std::string_view restoring_prefix = R"({"_restoring":true,)";
constexpr std::string_view replicated_prefix = R"({"_durability":"replicated",)";

void write_placement(JsonWriter& json, const Placement& placement) {
  json.begin_object("placement");
  json.text_if_set("cluster", placement.cluster);
  json.texts_if_any("tags", placement.tags);
  json.text_if_set("preferred", placement.preferred);
  json.end_object();
}

// The fields of subject_transform and republish.
struct TransformFields {
  void store_in(StreamConfig& config) const {
    config.subject_transform = has_transform ? std::optional(transform) : std::nullopt;
    config.republish = has_republish ? std::optional(republish) : std::nullopt;
    config.republish_headers_only = has_republish && headers_only;
  }

  TransformConfig transform;
  TransformConfig republish;
  bool has_transform = false;
  bool has_republish = false;
  bool headers_only = false;
  GoField transform_fields[2] = {{"src", &transform.source}, {"dest", &transform.destination}};
  GoField republish_fields[3] = {{"src", &republish.source},
                                 {"dest", &republish.destination},
                                 {"headers_only", &headers_only}};
  const GoObject transform_object{"SubjectTransformConfig", transform_fields, &has_transform};
  const GoObject republish_object{"RePublish", republish_fields, &has_republish};
};

void write_transform(JsonWriter& json, std::string_view key,
                     const std::optional<TransformConfig>& transform, bool headers_only) {
  if (transform.has_value()) {
    json.begin_object(key);
    json.text("src", transform->source);
    json.text("dest", transform->destination);
    json.truth_if_set("headers_only", headers_only);
    json.end_object();
  }
}

void write_consumer_limits(JsonWriter& json, const ConsumerLimits& limits) {
  json.begin_object("consumer_limits");
  json.number_if_set("inactive_threshold", limits.inactive_threshold.nanoseconds);
  json.number_if_set("max_ack_pending", limits.max_ack_pending);
  json.end_object();
}

}  // namespace

std::optional<ApiError> read_stream_request(std::string_view json, bool is_strict,
                                            StreamRequest& request) {
  StreamConfig& config = request.config;
  std::int64_t replicas = config.replicas;
  std::uint8_t persist_mode = 0;
  TransformFields transforms;
  const GoElements mirror = mirror_reader(config);
  const GoElements sources = sources_reader(config);
  const GoField placement_fields[] = {{"cluster", &config.placement.cluster},
                                      {"tags", &config.placement.tags},
                                      {"preferred", &config.placement.preferred}};
  const GoObject placement{"Placement", placement_fields, &config.has_placement};
  const GoField limits_fields[] = {
      {"inactive_threshold", &config.consumer_limits.inactive_threshold},
      {"max_ack_pending", GoInt{&config.consumer_limits.max_ack_pending}}};
  const GoObject limits{"StreamConsumerLimits", limits_fields};
  const GoField fields[] = {
      {"name", &config.name},
      {"description", &config.description},
      {"subjects", &config.subjects},
      {"retention", go_word(retentions, config.retention)},
      {"max_consumers", GoInt{&config.max_consumers}},
      {"max_msgs", &config.max_messages},
      {"max_bytes", &config.max_bytes},
      {"max_age", &config.max_age},
      {"max_msgs_per_subject", &config.max_messages_per_subject},
      {"max_msg_size", &config.max_message_size},
      {"discard", go_word(discards, config.discard)},
      {"storage", go_word(storages, config.storage)},
      {"num_replicas", GoInt{&replicas}},
      {"no_ack", &config.no_ack},
      {"duplicate_window", &config.duplicate_window},
      {"placement", &placement},
      {"mirror", &mirror},
      {"sources", &sources},
      {"compression", go_word(compressions, config.compression, "unknown compression algorithm")},
      {"first_seq", &config.first_sequence},
      {"subject_transform", &transforms.transform_object},
      {"republish", &transforms.republish_object},
      {"allow_direct", &config.allow_direct},
      {"mirror_direct", &config.mirror_direct},
      {"discard_new_per_subject", &config.discard_new_per_subject},
      {"sealed", &config.is_sealed},
      {"deny_delete", &config.deny_delete},
      {"deny_purge", &config.deny_purge},
      {"allow_rollup_hdrs", &config.allow_rollup},
      {"consumer_limits", &limits},
      {"allow_msg_ttl", &config.allow_message_ttl},
      {"subject_delete_marker_ttl", &config.delete_marker_ttl},
      {"allow_msg_counter", &config.allow_counters},
      {"allow_atomic", &config.allow_atomic},
      {"allow_msg_schedules", &config.allow_schedules},
      {"persist_mode", go_word(persist_modes, persist_mode)},
      {"allow_batched", &config.allow_batched},
      {"metadata", &config.metadata},
      {"pedantic", &request.pedantic},
  };
  const std::string complaint = read_go_json(json, is_strict, {"StreamConfigRequest", fields});
  if (!complaint.empty()) {
    return api_errors::invalid_json.with(complaint);
  }
  constexpr std::int64_t replicas_max = std::numeric_limits<std::int32_t>::max();
  config.replicas = static_cast<std::int32_t>(std::clamp(replicas, -replicas_max, replicas_max));
  transforms.store_in(config);
  config.is_async = persist_modes[persist_mode] == "async";
  settle_metadata(config.metadata);
  return std::nullopt;
}

void write_stream_config(JsonWriter& json, std::string_view key, const StreamConfig& config,
                         const ApiServer* server) {
  json.begin_object(key);
  json.text("name", config.name);
  json.text_if_set("description", config.description);
  json.texts_if_any("subjects", config.subjects);
  json.text("retention", word_of(retentions, config.retention));
  json.number("max_consumers", config.max_consumers);
  json.number("max_msgs", config.max_messages);
  json.number("max_bytes", config.max_bytes);
  json.number("max_age", config.max_age.nanoseconds);
  json.number("max_msgs_per_subject", config.max_messages_per_subject);
  json.number_if_set("max_msg_size", std::int64_t{config.max_message_size});
  json.text("discard", word_of(discards, config.discard));
  json.text("storage", word_of(storages, config.storage));
  json.number("num_replicas", std::int64_t{config.replicas});
  json.truth_if_set("no_ack", config.no_ack);
  json.number_if_set("duplicate_window", config.duplicate_window.nanoseconds);
  if (config.has_placement) {
    write_placement(json, config.placement);
  }
  write_mirror_and_sources(json, config);
  json.text("compression", word_of(compressions, config.compression));
  json.number_if_set("first_seq", config.first_sequence);
  write_transform(json, "subject_transform", config.subject_transform, false);
  write_transform(json, "republish", config.republish, config.republish_headers_only);
  json.truth("allow_direct", config.allow_direct);
  json.truth("mirror_direct", config.mirror_direct);
  json.truth_if_set("discard_new_per_subject", config.discard_new_per_subject);
  json.truth("sealed", config.is_sealed);
  json.truth("deny_delete", config.deny_delete);
  json.truth("deny_purge", config.deny_purge);
  json.truth("allow_rollup_hdrs", config.allow_rollup);
  write_consumer_limits(json, config.consumer_limits);
  json.truth("allow_msg_ttl", config.allow_message_ttl);
  json.number_if_set("subject_delete_marker_ttl", config.delete_marker_ttl.nanoseconds);
  json.truth_if_set("allow_msg_counter", config.allow_counters);
  json.truth_if_set("allow_atomic", config.allow_atomic);
  json.truth_if_set("allow_msg_schedules", config.allow_schedules);
  json.text_if_set("persist_mode", config.is_async ? "async" : "");
  json.truth_if_set("allow_batched", config.allow_batched);
  write_metadata(json, config.metadata, required_level(config), server);
  json.end_object();
}

std::string client_text(const StreamConfig& config) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  write_stream_config(json, {}, config, nullptr);
  return text;
}

std::string stored_text(const StreamConfig& config) {
  std::string text = client_text(config);
  if (config.durability == Durability::replicated) {
    text.replace(0, 1, replicated_prefix);
  }
  if (config.is_restoring) {
    text.replace(0, 1, restoring_prefix);
  }
  return text;
}

bool read_stored(std::string_view text, StreamConfig& config) {
  StreamRequest request;
  std::string plain;
  const auto take_prefix = [&](std::string_view prefix) {
    if (!text.starts_with(prefix)) {
      return false;
    }
    plain = "{" + std::string(text.substr(prefix.size()));
    text = plain;
    return true;
  };
  request.config.is_restoring = take_prefix(restoring_prefix);
  if (take_prefix(replicated_prefix)) {
    request.config.durability = Durability::replicated;
  }
  if (text.empty() || read_stream_request(text, true, request).has_value()) {
    return false;
  }
  config = std::move(request.config);
  return true;
}

}  // namespace rubus
