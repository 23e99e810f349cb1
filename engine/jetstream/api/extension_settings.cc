#include "engine/jetstream/api/extension_settings.h"

#include <algorithm>
#include <string>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr std::string_view setting_prefix = "rubus.";
constexpr std::string_view durability_key = "rubus.durability";

// `*` stands for any text. Stream names cannot contain it.
bool matches_name(std::string_view pattern, std::string_view name) {
  const std::size_t first = pattern.find('*');
  if (first == std::string_view::npos) {
    return pattern == name;
  }
  if (!name.starts_with(pattern.substr(0, first))) {
    return false;
  }
  name.remove_prefix(first);
  pattern.remove_prefix(first + 1);
  for (std::size_t star = pattern.find('*'); star != std::string_view::npos;
       star = pattern.find('*')) {
    const std::size_t found = name.find(pattern.substr(0, star));
    if (found == std::string_view::npos) {
      return false;
    }
    name.remove_prefix(found + star);
    pattern.remove_prefix(star + 1);
  }
  return name.ends_with(pattern);
}

// One line for each request, however many keys it has.
void log_unknown(JetStreamContext& context, const std::string& owner, const Metadata& metadata,
                 std::string_view known) {
  const auto unknown = std::ranges::find_if(metadata, [known](const auto& entry) {
    return entry.first.starts_with(setting_prefix) && entry.first != known;
  });
  if (unknown != metadata.end()) {
    context.step.log(LogLevel::warning,
                     "JetStream " + owner + " has the unknown setting " +
                         in_quotes(std::string_view(unknown->first).substr(0, 100)) +
                         ", which has no effect; streams know " + in_quotes(durability_key));
  }
}

// What the stream lacks for `replicated` durability; empty if nothing.
std::string_view obstacle_to_replicated(const JetStreamContext& context,
                                        const StreamConfig& config) {
  if (config.storage != StorageKind::file || (config.replicas != 3 && config.replicas != 5)) {
    return "requires file storage and 3 or 5 replicas";
  }
  if (config.mirror.has_value() || !config.sources.empty() ||
      config.name == mqtt_state::state_stream_name) {
    return "is not available for mirrors, streams with sources or MQTT state";
  }
  return feature_level(context) < feature::replicated_durability
             ? "requires feature level 4 on every server"
             : "";
}

Durability durability_by_policy(JetStreamContext& context, std::string_view account,
                                const StreamConfig& config, const std::string& owner) {
  const std::vector<StreamPolicy>& policies = context.step.options->jetstream.policies;
  const auto policy = std::ranges::find_if(policies, [&](const StreamPolicy& each) {
    return matches_name(each.account, account) && matches_name(each.stream, config.name);
  });
  if (policy == policies.end() || !policy->has_replicated_durability) {
    return Durability::fsync;
  }
  const std::string_view obstacle = obstacle_to_replicated(context, config);
  if (obstacle.empty()) {
    return Durability::replicated;
  }
  context.step.log(LogLevel::info, "JetStream " + owner +
                                       " keeps fsync durability: its policy's 'replicated' " +
                                       std::string(obstacle));
  return Durability::fsync;
}

}  // namespace

std::optional<ApiError> resolve_settings(JetStreamContext& context, std::string_view account,
                                         const StreamConfig* current, StreamConfig& config) {
  const std::string owner = "stream " + in_quotes(std::string(account) + " > " + config.name);
  const auto given = std::ranges::find(config.metadata, durability_key, [](const auto& entry) {
    return std::string_view(entry.first);
  });
  if (given == config.metadata.end()) {
    config.durability = durability_by_policy(context, account, config, owner);
  } else if (given->second == "fsync") {
    config.durability = Durability::fsync;
  } else if (given->second != "replicated") {
    return api_errors::stream_invalid_config.with(
        "metadata rubus.durability must be \"fsync\" or \"replicated\"");
  } else if (const auto obstacle = obstacle_to_replicated(context, config); !obstacle.empty()) {
    return api_errors::stream_invalid_config.with("metadata rubus.durability=replicated " +
                                                  std::string(obstacle));
  } else {
    config.durability = Durability::replicated;
  }
  log_unknown(context, owner, config.metadata, durability_key);
  if (config.durability != (current == nullptr ? Durability::fsync : current->durability)) {
    context.step.log(LogLevel::info, "JetStream " + owner + " gets " +
                                         std::string(name_of(config.durability)) + " durability");
  }
  return std::nullopt;
}

void log_unknown_consumer_settings(JetStreamContext& context, std::string_view stream,
                                   std::string_view consumer, const Metadata& metadata) {
  if (!metadata.empty()) {
    log_unknown(context,
                "consumer " + in_quotes(std::string(stream) + " > " + std::string(consumer)),
                metadata, {});
  }
}

}  // namespace rubus
