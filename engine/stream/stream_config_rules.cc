#include "engine/stream/stream_config_rules.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/routing/pattern_set.h"
#include "engine/routing/subject.h"
#include "engine/stream/asset_metadata.h"
#include "engine/stream/asset_name.h"
#include "engine/stream/source_rules.h"
#include "engine/stream/stream_feature_rules.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::int32_t replicas_max = 5;
constexpr Duration duplicate_window_default = seconds(120);
constexpr Duration window_min = milliseconds(100);  // of ages and of duplicates

using Refusal = std::optional<ApiError>;
using Step = Refusal (*)(StreamConfig& config, const StreamRules& rules);

ApiError invalid(std::string_view text) { return api_errors::stream_invalid_config.with(text); }

Refusal check_texts(StreamConfig& config, const StreamRules& /*rules*/) {
  if (!is_valid_asset_name(config.name)) {
    return invalid("stream name is required and can not contain '.', '*', '>', '\\', '/'");
  }
  if (config.name.size() > asset_name_size_max) {
    return invalid("stream name is too long, maximum allowed is " +
                   number_text(asset_name_size_max));
  }
  if (config.description.size() > asset_description_size_max) {
    return invalid("stream description is too long, maximum allowed is " +
                   number_text(asset_description_size_max));
  }
  if (size_of(config.metadata) > metadata_size_max) {
    return invalid("stream metadata exceeds maximum size of " + number_text(metadata_size_max) +
                   " bytes");
  }
  return std::nullopt;
}

Refusal complete_replicas(StreamConfig& config, const StreamRules& /*rules*/) {
  if (config.replicas == 0) {
    config.replicas = 1;
  }
  if (config.replicas > replicas_max) {
    return invalid("maximum replicas is " + number_text(std::uint64_t{replicas_max}));
  }
  if (config.replicas < 0) {
    return api_errors::negative_replicas;
  }
  return std::nullopt;
}

// No bound is -1, whatever was said for it; but pedantic clients shall say -1 or nothing.
Refusal complete_bounds(StreamConfig& config, const StreamRules& rules) {
  std::int64_t message_size = config.max_message_size;
  struct Bound {
    std::string_view name;
    std::int64_t* value;
  };
  const Bound bounds[] = {
      {"max_msgs", &config.max_messages},
      {"max_msgs_per_subject", &config.max_messages_per_subject},
      {"max_bytes", &config.max_bytes},
      {"max_msg_size", &message_size},
      {"max_consumers", &config.max_consumers},
  };
  for (const Bound& bound : bounds) {
    if (rules.is_pedantic && *bound.value < -1) {
      return api_errors::pedantic.with(std::string(bound.name) + " must be set to -1");
    }
    if (*bound.value <= 0) {
      *bound.value = -1;
    }
  }
  config.max_message_size = static_cast<std::int32_t>(message_size);
  if (config.first_sequence > chosen_sequence_max) {
    return invalid("first sequence can not be above " + number_text(chosen_sequence_max));
  }
  return std::nullopt;
}

Refusal complete_duplicate_window(StreamConfig& config, const StreamRules& rules) {
  Duration window = duplicate_window_default;
  const Duration largest = rules.duplicate_window_max;
  if (largest > Duration{} && window > largest) {
    if (rules.is_pedantic) {
      return api_errors::pedantic.with("duplicate window limits are higher than current limits");
    }
    window = largest;
  }
  if (config.max_age != Duration{} && config.max_age < window) {
    if (rules.is_pedantic) {
      return api_errors::pedantic.with("duplicate window cannot be bigger than max age");
    }
    window = config.max_age;
  }
  config.duplicate_window = window;
  return std::nullopt;
}

Refusal complete_times(StreamConfig& config, const StreamRules& rules) {
  if (config.max_age < Duration{}) {
    return invalid("max age can not be negative");
  }
  if (config.max_age != Duration{} && config.max_age < window_min) {
    return invalid("max age needs to be >= 100ms");
  }
  if (config.duplicate_window == Duration{} && config.origins().empty()) {
    if (Refusal refusal = complete_duplicate_window(config, rules)) {
      return refusal;
    }
  }
  const Duration window = config.duplicate_window;
  if (window < Duration{}) {
    return invalid("duplicates window can not be negative");
  }
  if (config.max_age != Duration{} && window > config.max_age) {
    return invalid("duplicates window can not be larger then max age");
  }
  if (rules.duplicate_window_max > Duration{} && window > rules.duplicate_window_max) {
    return invalid("duplicates window can not be larger then server limit of " +
                   go_duration_text(rules.duplicate_window_max));
  }
  if (window != Duration{} && window < window_min) {
    return invalid("duplicates window needs to be >= 100ms");
  }
  return std::nullopt;
}

// Markers are messages with a time to live that replace all others of their subject.
Refusal complete_delete_markers(StreamConfig& config, bool is_pedantic) {
  if (config.delete_marker_ttl < Duration{}) {
    return invalid("subject delete marker TTL must not be negative");
  }
  if (config.delete_marker_ttl == Duration{}) {
    return std::nullopt;
  }
  if (config.delete_marker_ttl < seconds(1)) {
    return invalid("subject delete marker TTL must be at least 1 second");
  }
  if (is_pedantic && !config.allow_message_ttl) {
    return invalid("subject delete marker cannot be set if message TTLs are disabled");
  }
  if (is_pedantic && !config.allow_rollup) {
    return invalid("subject delete marker cannot be set if roll-ups are disabled");
  }
  config.allow_message_ttl = true;
  config.allow_rollup = true;
  config.deny_purge = false;
  return std::nullopt;
}

Refusal complete_features(StreamConfig& config, const StreamRules& rules) {
  if (config.deny_purge && config.allow_rollup) {
    return invalid("roll-ups require the purge permission");
  }
  if (config.discard_new_per_subject) {
    if (config.discard != Discard::new_messages) {
      return invalid("discard new per subject requires discard new policy to be set");
    }
    if (config.max_messages_per_subject <= 0) {
      return invalid("discard new per subject requires max msgs per subject > 0");
    }
  }
  return complete_delete_markers(config, rules.is_pedantic);
}

// Acknowledgements of what the server itself says would be stored and acknowledged again.
Refusal check_subject(std::string_view subject, const StreamConfig& config) {
  if (!is_valid_subject(subject)) {
    return invalid("invalid subject");
  }
  if (subject == ">") {
    if (!config.no_ack) {
      return invalid("capturing all subjects requires no-ack to be true");
    }
    if (config.replicas != 1) {
      return invalid("capturing all subjects requires replicas of 1");
    }
  }
  if (config.no_ack) {
    return std::nullopt;
  }
  const bool meets_api = subjects_overlap(subject, "$JS.>") ||
                         subjects_overlap(subject, "$JSC.>") || subjects_overlap(subject, "$NRG.>");
  if (meets_api && !is_subset(subject, "$JS.EVENT.>")) {
    return invalid("subjects that overlap with jetstream api require no-ack to be true");
  }
  if (subjects_overlap(subject, "$SYS.>") && !is_subset(subject, "$SYS.ACCOUNT.>")) {
    return invalid("subjects that overlap with system api require no-ack to be true");
  }
  return std::nullopt;
}

// The first subject that meets a later one; behind the last: none does.
std::size_t first_that_meets(std::span<const std::string> subjects, PatternSet& later) {
  std::size_t first = subjects.size();
  for (std::size_t at = subjects.size(); at > 0 && !later.takes_too_long(); --at) {
    first = later.overlaps(subjects[at - 1]) ? at - 1 : first;
    later.add(subjects[at - 1]);
  }
  return first;
}

Refusal complete_subjects(StreamConfig& config, const StreamRules& /*rules*/) {
  if (config.subjects.empty() && config.origins().empty()) {
    config.subjects.push_back(config.name);
    return std::nullopt;
  }
  if (config.subjects.size() > subjects_max) {
    return invalid("more than " + number_text(subjects_max) + " subjects are not supported");
  }
  PatternSet all;
  const std::size_t meets = first_that_meets(config.subjects, all);
  if (all.takes_too_long()) {
    return invalid(PatternSet::complaint);
  }
  for (std::size_t at = 0; at < config.subjects.size(); ++at) {
    const std::string& subject = config.subjects[at];
    if (Refusal refusal = check_subject(subject, config)) {
      return refusal;
    }
    if (at == meets) {
      const auto other = std::find_if(
          config.subjects.begin() + static_cast<std::ptrdiff_t>(at) + 1, config.subjects.end(),
          [&subject](const std::string& each) { return subjects_overlap(each, subject); });
      return invalid("subject " + go_quoted(subject) + " overlaps with " + go_quoted(*other));
    }
  }
  return std::nullopt;
}

Refusal check_account(StreamConfig& config, const StreamRules& rules) {
  const std::int64_t largest =
      config.storage == StorageKind::file ? rules.max_bytes_in_file : rules.max_bytes_in_memory;
  if (rules.is_max_bytes_required && config.max_bytes <= 0) {
    return api_errors::max_bytes_required;
  }
  if (largest > 0 && config.max_bytes > largest) {
    return api_errors::max_bytes_exceeded;
  }
  if (rules.max_consumers > 0 && config.max_consumers > rules.max_consumers) {
    return api_errors::too_many_consumers;
  }
  return std::nullopt;
}

Refusal check_feature_level(StreamConfig& config, const StreamRules& rules) {
  const std::string_view setting = first_level_2_setting(config);
  if (!rules.has_feature_level_2 && !setting.empty()) {
    return rules.level_2_pending.value_or(
        invalid(std::string(setting) + " requires feature level 2 on every server"));
  }
  return std::nullopt;
}

Refusal complete_placement(StreamConfig& config, const StreamRules& rules) {
  if (config.has_placement && config.placement == Placement{}) {
    config.has_placement = false;
  }
  if (config.has_placement && !config.placement.preferred.empty()) {
    return invalid("preferred server not permitted in placement");
  }
  if (!rules.is_clustered && config.replicas > 1) {
    return api_errors::replicas_need_cluster;
  }
  return std::nullopt;
}

}  // namespace

std::optional<ApiError> check_name(std::string_view name, const StreamConfig& config) {
  if (name != config.name) {
    return api_errors::stream_name_mismatch;
  }
  return std::nullopt;
}

std::optional<ApiError> check_new(std::string_view name, const StreamConfig& config) {
  if (Refusal refusal = check_name(name, config)) {
    return refusal;
  }
  if (has_path_separator(name)) {
    return api_errors::stream_name_has_path;
  }
  if (config.is_sealed) {
    return invalid("stream configuration for create can not be sealed");
  }
  if (config.mirror_direct && !config.mirror.has_value()) {
    return invalid("stream has no mirror but does have mirror direct");
  }
  return std::nullopt;
}

std::optional<ApiError> complete(StreamConfig& config, const StreamRules& rules) {
  for (const Step step :
       {check_texts, complete_replicas, complete_bounds, complete_times, complete_features,
        complete_message_features, check_mirror_and_sources, complete_subjects, check_account,
        complete_transforms, complete_placement, check_feature_level}) {
    if (Refusal refusal = step(config, rules)) {
      return refusal;
    }
  }
  ensure(config.replicas > 0, "a complete stream has replicas");
  return std::nullopt;
}

std::optional<ApiError> check_update(const StreamConfig& now, StreamConfig& wanted) {
  ensure(now.name == wanted.name, "an update is for the stream of that name");
  ensure(wanted.replicas > 0, "only a complete configuration can be judged");
  if (wanted.storage != now.storage) {
    return invalid("stream configuration update can not change storage type");
  }
  if (wanted.retention != now.retention &&
      (wanted.retention == Retention::workqueue || now.retention == Retention::workqueue)) {
    return invalid("stream configuration update can not change retention policy to/from workqueue");
  }
  if (now.is_sealed && !wanted.is_sealed) {
    return invalid("stream configuration update can not unseal a sealed stream");
  }
  if (now.deny_delete && !wanted.deny_delete) {
    return invalid("stream configuration update can not cancel deny message deletes");
  }
  if (now.deny_purge && !wanted.deny_purge) {
    return invalid("stream configuration update can not cancel deny purge");
  }
  if (now.allow_message_ttl && !wanted.allow_message_ttl) {
    return invalid("message TTL status can not be disabled");
  }
  if (Refusal refusal = check_mirror_update(now, wanted)) {
    return refusal;
  }
  if (Refusal refusal = check_feature_update(now, wanted)) {
    return refusal;
  }
  if (wanted.is_sealed) {
    wanted.max_age = {};
    wanted.discard = Discard::new_messages;
    wanted.deny_delete = true;
    wanted.deny_purge = true;
    wanted.allow_rollup = false;
  }
  return std::nullopt;
}

bool subjects_collide(std::span<const std::string> a, std::span<const std::string> b) {
  return std::any_of(a.begin(), a.end(), [b](const std::string& subject) {
    return std::any_of(b.begin(), b.end(), [&subject](const std::string& other) {
      return subjects_overlap(subject, other);
    });
  });
}

int required_level(const StreamConfig& config) {
  if (config.allow_batched) {
    return 4;
  }
  if (config.allow_atomic || config.allow_counters || config.allow_schedules || config.is_async) {
    return 2;
  }
  return config.allow_message_ttl || config.delete_marker_ttl > Duration{} ? 1 : 0;
}

}  // namespace rubus
