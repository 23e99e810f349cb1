#include "engine/jetstream/mqtt/state_stream.h"

#include <algorithm>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/meta/placement.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/stream/stream_config_rules.h"

namespace rubus::mqtt_state {

namespace {

// As many of the configured replicas as the connected servers can hold, and the account has a tier
// for. 0 if there is no such tier.
std::int32_t possible_replicas(const JetStreamContext& context, const AccountStreams& account) {
  const std::int64_t configured = context.step.options->mqtt.stream_replicas;
  const auto takes_replicas = [&context](MemberId member) {
    const CatalogueNode* const node = context.metadata->latest().find(member);
    return node == nullptr || !refuses_replicas(*node);
  };
  const std::int64_t servers = std::ranges::count_if(context.metadata->present(), takes_replicas);
  std::int64_t replicas =
      std::clamp<std::int64_t>(std::min(configured > 0 ? configured : 3, servers), 1, 5);
  while (replicas > 0 && (account.lacks_tier(replicas) ||
                          (!account.tiers.empty() && account.limits_for(replicas).max_file == 0))) {
    --replicas;
  }
  return static_cast<std::int32_t>(replicas);
}

bool has_reached_max_streams(const JetStreamContext& context, const AccountStreams& account,
                             std::int32_t replicas) {
  std::int64_t others = 0;
  context.metadata->latest().for_each_stream(
      account.account.name(), [&](GroupId /*group*/, const CatalogueStream& other) {
        const bool shares_limit = account.tiers.empty() || other.config.replicas == replicas;
        others += shares_limit && other.config.name != state_stream_name ? 1 : 0;
      });
  const std::int64_t limit = account.limits_for(replicas).max_streams;
  return limit >= 0 && others >= limit;
}

}  // namespace

std::optional<std::string> create_state_stream(JetStreamContext& context,
                                               const StreamTable& streams,
                                               const AccountStreams& account) {
  MetaGroup& metadata = *context.metadata;
  const std::string& name = account.account.name();
  if (metadata.leader() == MemberId() || metadata.expects_streams() ||
      metadata.latest().find(name, state_stream_name) != GroupId()) {
    return std::nullopt;
  }
  if (feature_level(context) < feature::mqtt_sessions) {
    return metadata.is_founding() ? std::nullopt
                                  : std::optional<std::string>("MQTT requires feature level 3");
  }
  if (streams.has_lost(account, state_stream_name)) {
    return "the stream $MQTT_state could not be recovered: restore its files, or delete it";
  }
  StreamWanted wanted{{}, name, context.step.wall, {}, {}, {}};
  StreamConfig& config = wanted.config;
  config.name = state_stream_name;
  config.description = "MQTT sessions, queued messages and retained messages";
  config.allow_rollup = config.allow_message_ttl = true;
  config.replicas = possible_replicas(context, account);
  if (metadata.present().size() * 2 <= metadata.latest().nodes().size()) {
    return std::nullopt;
  }
  if (config.replicas == 0) {
    return "cannot create the stream $MQTT_state: the account has no JetStream tier with file "
           "storage for the available servers";
  }
  if (has_reached_max_streams(context, account, config.replicas)) {
    return "cannot create the stream $MQTT_state: maximum number of streams reached";
  }
  StreamRules rules;
  rules.is_clustered = metadata.allows_peers();
  ensure(!complete(config, rules).has_value(), "the state stream has a valid configuration");
  if (const std::optional<ApiError> error = place_requested_replicas(context, wanted)) {
    // A new cluster may not have registered all of its servers yet.
    return std::cmp_less(metadata.latest().nodes().size(), config.replicas)
               ? std::nullopt
               : std::optional("cannot create the stream $MQTT_state: " + error->description);
  }
  metadata.submit(wanted);
  return std::nullopt;
}

void scale_state_stream(JetStreamContext& context, const AccountStreams& account) {
  MetaGroup& metadata = *context.metadata;
  const GroupId group = metadata.latest().find(account.account.name(), state_stream_name);
  if (!metadata.leads() || group == GroupId() || metadata.latest().find_move(group) != nullptr) {
    return;
  }
  StreamWanted wanted = current_assignment(group, *metadata.latest().find(group));
  if (const std::int32_t replicas = possible_replicas(context, account);
      replicas > wanted.config.replicas &&
      (account.tiers.empty() || !has_reached_max_streams(context, account, replicas))) {
    wanted.config.replicas = replicas;
    if (!place_replicas(context, wanted).has_value()) {
      metadata.propose(wanted);
    }
  }
}

}  // namespace rubus::mqtt_state
