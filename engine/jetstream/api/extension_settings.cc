#include "engine/jetstream/api/extension_settings.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <vector>

#include "engine/consumer/key_order.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr std::string_view setting_prefix = "rubus.";
constexpr std::string_view durability_key = "rubus.durability";
constexpr std::string_view dead_letter_key = "rubus.dead_letter";
constexpr std::string_view order_by_key = "rubus.order_by";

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
                 std::initializer_list<std::string_view> known) {
  const auto unknown = std::ranges::find_if(metadata, [known](const auto& entry) {
    return entry.first.starts_with(setting_prefix) && std::ranges::count(known, entry.first) == 0;
  });
  if (unknown != metadata.end()) {
    std::string names;
    for (const std::string_view each : known) {
      names.append(names.empty() ? "" : " and ").append(in_quotes(each));
    }
    context.step.log(LogLevel::warning,
                     "JetStream " + owner + " has the unknown setting " +
                         in_quotes(std::string_view(unknown->first).substr(0, 100)) +
                         ", which has no effect; it can have " + names);
  }
}

constexpr std::string_view lacks_level_4 = "requires feature level 4 on every server";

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
  return context.metadata->understands(feature::replicated_durability) ? "" : lacks_level_4;
}

bool is_replicated_by_policy(const JetStreamContext& context, std::string_view account,
                             const StreamConfig& config) {
  const std::vector<StreamPolicy>& policies = context.step.options->jetstream.policies;
  const auto policy = std::ranges::find_if(policies, [&](const StreamPolicy& each) {
    return each.consumer.empty() && matches_name(each.account, account) &&
           matches_name(each.stream, config.name);
  });
  return policy != policies.end() && policy->has_replicated_durability;
}

// Follows the dead letters of the consumers that this server knows. The hop limit stops the rest.
bool leads_back(JetStreamContext& context, const StreamHost& home, std::string_view destination) {
  const StreamConfig& own = home.stream().config();
  SortedSet<std::string_view> visited;
  for (std::vector<std::string_view> open{destination}; !open.empty();) {
    const std::string subject(open.back());
    open.pop_back();
    for (const StreamConfig* const target :
         streams_storing(context, home.account().name(), {subject, subject + ".>"})) {
      const auto is_target = [target](const SourceConfig& origin) {
        return origin.api_prefix.empty() && origin.name == target->name;
      };
      if (target->name == own.name || std::ranges::any_of(own.origins(), is_target)) {
        return true;
      }
      const StreamHost* const host = home.streams().find(target->name);
      if (host == nullptr || !visited.insert(target->name).second) {
        continue;
      }
      context.step.work.charge(host->consumers().size());
      for (const auto& [name, consumer] : host->state().consumers().by_name()) {
        if (!consumer->config().settings.dead_letter.empty()) {
          open.emplace_back(consumer->config().settings.dead_letter);
        }
      }
    }
  }
  return false;
}

// Why the consumer cannot have this value; empty if it can.
std::string_view obstacle_to_setting(JetStreamContext& context, const StreamHost& home,
                                     const ConsumerConfig& config, std::string_view key,
                                     std::string_view value) {
  constexpr std::size_t value_size_max = 255;
  if (value.size() > value_size_max) {
    return "is longer than 255 bytes";
  }
  if (key == order_by_key && !read_order_tokens(value).has_value()) {
    return "must be \"subject\", or token positions from 1 to 64 such as \"2,3\"";
  }
  if (key == dead_letter_key &&
      (!is_valid_literal(value) || !is_valid_destination(value, home.account().is_system()) ||
       !is_valid_destination(std::string(value) + ".x", home.account().is_system()))) {
    return "must be a subject without wildcards that is not reserved";
  }
  if (config.ack_policy != AckPolicy::explicit_acks || config.feeds_stream()) {
    return "requires the ack policy explicit";
  }
  if (feature_level(context) < feature::consumer_settings) {
    return lacks_level_4;
  }
  // A restore keeps a cycle that updates have led to. The hop count still ends it.
  return key == dead_letter_key && !home.stream().config().is_restoring &&
                 leads_back(context, home, value)
             ? "forms a cycle: the dead letters would return to this stream"
             : "";
}

struct ConsumerSetting {
  std::string_view key;
  std::string ConsumerSettings::*value;
  std::string StreamPolicy::*by_policy;
};

constexpr std::array<ConsumerSetting, 2> consumer_setting_table = {{
    {dead_letter_key, &ConsumerSettings::dead_letter, &StreamPolicy::dead_letter},
    {order_by_key, &ConsumerSettings::order_by, &StreamPolicy::order_by},
}};

// Policies leave out watchers, ordered consumers and others that acknowledge nothing.
std::string_view setting_by_policy(const JetStreamContext& context, const StreamHost& home,
                                   std::string_view name, const ConsumerConfig& config,
                                   const ConsumerSetting& setting) {
  for (const StreamPolicy& each : context.step.options->jetstream.policies) {
    if (!(each.*setting.by_policy).empty() && config.ack_policy != AckPolicy::none &&
        !config.feeds_stream() && matches_name(each.account, home.account().name()) &&
        matches_name(each.stream, home.stream().config().name) &&
        matches_name(each.consumer, name)) {
      return each.*setting.by_policy;
    }
  }
  return {};
}

std::string consumer_label(const StreamHost& home, std::string_view name) {
  return "consumer " + in_quotes(home.account().name() + " > " + home.stream().config().name +
                                 " > " + std::string(name));
}

}  // namespace

std::optional<ApiError> resolve_settings(JetStreamContext& context, std::string_view account,
                                         const StreamConfig* current, StreamConfig& config) {
  const std::string owner = "stream " + in_quotes(std::string(account) + " > " + config.name);
  const auto given = std::ranges::find(config.metadata, durability_key, [](const auto& entry) {
    return std::string_view(entry.first);
  });
  const bool is_given = given != config.metadata.end();
  if (is_given && given->second != "fsync" && given->second != "replicated") {
    return api_errors::stream_invalid_config.with(
        "metadata rubus.durability must be \"fsync\" or \"replicated\"");
  }
  const bool is_wanted =
      is_given ? given->second == "replicated" : is_replicated_by_policy(context, account, config);
  const std::string obstacle(is_wanted ? obstacle_to_replicated(context, config) : "");
  if (auto pending = check_level_pending(context, feature::replicated_durability);
      pending.has_value() && obstacle == lacks_level_4) {
    return pending;
  }
  if (!obstacle.empty() && is_given) {
    return api_errors::stream_invalid_config.with("metadata rubus.durability=replicated " +
                                                  obstacle);
  }
  if (!obstacle.empty()) {
    context.step.log(
        LogLevel::info,
        "JetStream " + owner + " keeps fsync durability: its policy's 'replicated' " + obstacle);
  }
  config.durability = is_wanted && obstacle.empty() ? Durability::replicated : Durability::fsync;
  log_unknown(context, owner, config.metadata, {durability_key});
  if (config.durability != (current == nullptr ? Durability::fsync : current->durability)) {
    context.step.log(LogLevel::info, "JetStream " + owner + " gets " +
                                         std::string(name_of(config.durability)) + " durability");
  }
  return std::nullopt;
}

std::optional<ApiError> resolve_settings(JetStreamContext& context, const StreamHost& home,
                                         std::string_view name, const ConsumerConfig* current,
                                         ConsumerConfig& config) {
  const std::string owner = consumer_label(home, name);
  const ConsumerSettings before = current == nullptr ? ConsumerSettings() : current->settings;
  for (const ConsumerSetting& setting : consumer_setting_table) {
    const auto given = std::ranges::find(config.metadata, setting.key, [](const auto& entry) {
      return std::string_view(entry.first);
    });
    const bool is_given = given != config.metadata.end();
    const std::string_view value =
        is_given ? given->second : setting_by_policy(context, home, name, config, setting);
    const bool is_new = !value.empty() && value != before.*setting.value;
    const std::string obstacle(
        is_new ? obstacle_to_setting(context, home, config, setting.key, value) : "");
    if (auto pending = check_level_pending(context, feature::consumer_settings);
        pending.has_value() && obstacle == lacks_level_4) {
      return pending;
    }
    if (!obstacle.empty() && is_given) {
      return ApiErrorKind{400, api_errors::consumer_create_failed.error_code, "metadata {err}"}
          .with(std::string(setting.key) + " " + obstacle);
    }
    if (!obstacle.empty()) {
      std::string text = "JetStream " + owner + " does not get its policy's ";
      context.step.log(LogLevel::warning, text.append(setting.key).append(", which ") + obstacle);
    }
    config.settings.*setting.value = obstacle.empty() ? value : "";
  }
  log_unknown(context, owner, config.metadata, {dead_letter_key, order_by_key});
  return std::nullopt;
}

void log_changed_settings(JetStreamContext& context, const StreamHost& home, std::string_view name,
                          const ConsumerSettings& before, const ConsumerSettings& after) {
  for (const ConsumerSetting& setting : consumer_setting_table) {
    if (const std::string& value = after.*setting.value; value != before.*setting.value) {
      context.step.log(value.empty() ? LogLevel::warning : LogLevel::info,
                       "JetStream " + consumer_label(home, name) +
                           (value.empty() ? " loses " : " gets ") + std::string(setting.key) + " " +
                           in_quotes(value.empty() ? before.*setting.value : value));
    }
  }
}

std::optional<ApiError> resolve_restored_settings(JetStreamContext& context, const StreamHost& home,
                                                  std::string_view name, ConsumerConfig& config) {
  std::optional<ApiError> error = resolve_settings(context, home, name, nullptr, config);
  if (error.has_value() && error->error_code == api_errors::cluster_not_available.error_code) {
    return error;
  }
  if (error.has_value()) {
    config.settings = {};
    context.step.log(LogLevel::warning,
                     "JetStream " + consumer_label(home, name) +
                         " is restored without its settings: " + error->description);
  }
  log_changed_settings(context, home, name, {}, config.settings);
  return std::nullopt;
}

}  // namespace rubus
