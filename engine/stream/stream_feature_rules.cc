#include "engine/stream/stream_feature_rules.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "engine/routing/subject.h"
#include "engine/routing/subject_transform.h"

namespace rubus {

namespace {

constexpr ApiErrorKind invalid_source{400, 10155, "stream transform source: {err}"};
constexpr ApiErrorKind invalid_destination{400, 10156, "stream transform: {err}"};
constexpr std::size_t pattern_size_max = 1024;  // a destination may repeat a token many times

using Cases = std::initializer_list<std::pair<bool, std::string_view>>;

std::string_view first_true(Cases cases) {
  const auto* const found =
      std::find_if(cases.begin(), cases.end(), [](const auto& each) { return each.first; });
  return found == cases.end() ? std::string_view() : found->second;
}

std::optional<ApiError> first_error(Cases cases) {
  const std::string_view text = first_true(cases);
  return text.empty() ? std::nullopt : std::optional(api_errors::stream_invalid_config.with(text));
}

std::optional<ApiError> complete_republish(StreamConfig& config, bool is_pedantic) {
  TransformConfig& republish = *config.republish;
  if (republish.source.empty()) {
    if (is_pedantic) {
      return api_errors::pedantic.with("republish source can not be empty");
    }
    republish.source = ">";
  }
  if (republish == TransformConfig{">", ">"} && config.subject_transform.has_value() &&
      config.subjects.size() == 1 && config.subjects.front() == config.subject_transform->source) {
    if (is_pedantic) {
      return api_errors::pedantic.with("implicit republish based on subject transform");
    }
    republish.source = republish.destination = config.subject_transform->destination;
  }
  const bool forms_cycle = subjects_collide(config.subjects, {&republish.destination, 1});
  std::string error;
  return first_error({
      {forms_cycle, "stream configuration for republish destination forms a cycle"},
      {!is_valid_transform(republish, error),
       "stream configuration for republish with transform from '" + republish.source + "' to '" +
           republish.destination + "' not valid"},
  });
}

}  // namespace

// An empty destination leaves subjects as they are.
bool is_valid_transform(const TransformConfig& transform, std::string& error) {
  if (std::max(transform.source.size(), transform.destination.size()) > pattern_size_max) {
    error = "patterns above 1024 bytes are not supported";
    return false;
  }
  return transform.destination.empty() ||
         (check_destination(transform.destination, error) &&
          SubjectTransform::make(transform.source, transform.destination, TransformUse::mapping,
                                 error));
}

std::optional<ApiError> complete_message_features(StreamConfig& config, const StreamRules& rules) {
  const bool counts = config.allow_counters;
  const bool discards_new = config.discard == Discard::new_messages && !config.is_sealed;
  std::optional<ApiError> error = first_error({
      {counts && discards_new, "counter stream cannot use discard new"},
      {counts && config.allow_message_ttl, "counter stream cannot use message TTLs"},
      {counts && config.allow_schedules, "counter stream cannot use message schedules"},
      {counts && config.retention != Retention::limits,
       "counter stream can only use limits retention"},
      {config.allow_schedules && discards_new, "message scheduling cannot use discard new"},
      {config.allow_schedules && !config.allow_rollup && rules.is_pedantic,
       "message scheduling cannot be set if roll-ups are disabled"},
      {config.is_async && config.storage != StorageKind::file,
       "async persist mode is only supported on file storage"},
      {config.is_async && config.replicas > 1,
       "async persist mode is not supported on replicated streams"},
      {config.is_async && config.allow_atomic,
       "async persist mode is not supported with atomic batch publish"},
  });
  if (config.allow_schedules && !config.is_sealed) {
    config.allow_rollup = true;
    config.deny_purge = false;
  }
  return error;
}

std::optional<ApiError> complete_transforms(StreamConfig& config, const StreamRules& rules) {
  if (config.subject_transform.has_value()) {
    const std::string& source = config.subject_transform->source;
    if (!source.empty() && !is_valid_subject(source)) {
      return invalid_source.with("invalid subject " + source);
    }
    if (std::string error; !is_valid_transform(*config.subject_transform, error)) {
      return invalid_destination.with(error);
    }
  }
  return config.republish.has_value() ? complete_republish(config, rules.is_pedantic)
                                      : std::nullopt;
}

std::optional<ApiError> check_feature_update(const StreamConfig& now, const StreamConfig& wanted) {
  return first_error({
      {now.allow_counters != wanted.allow_counters,
       "stream configuration update can not change message counter setting"},
      {now.allow_schedules && !wanted.allow_schedules, "message schedules can not be disabled"},
      {now.is_async != wanted.is_async, "stream configuration update can not change persist mode"},
  });
}

std::string_view first_level_2_setting(const StreamConfig& config) {
  return first_true({
      {config.subject_transform.has_value(), "subject_transform"},
      {config.republish.has_value(), "republish"},
      {config.mirror.has_value(), "mirror"},
      {config.mirror_direct, "mirror_direct"},
      {!config.sources.empty(), "sources"},
      {config.allow_counters, "allow_msg_counter"},
      {config.allow_schedules, "allow_msg_schedules"},
      {config.is_async, "persist_mode async"},
  });
}

}  // namespace rubus
