#include "engine/jetstream/host/consumer_host_feeds.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/consumer/consumer_config_rules.h"
#include "engine/consumer/consumer_feature_rules.h"

namespace rubus {

namespace {

// Without a subscriber, the copy may have been deleted a moment ago. Its next request clears this.
constexpr Duration unbound_feed_lifetime = seconds(3600);

// It starts where the temporary consumer started, because that one knows only what it has sent.
std::optional<ConsumerConfig> durable_feed_config(ConsumerHost& temporary, const Stream& stream,
                                                  const StreamConfig& updated) {
  ConsumerConfig config = temporary.state().config();
  config.name.resize(config.name.rfind('-'));  // see adapt_sourcing_request()
  adapt_sourcing_request(config, updated.retention, {});
  // Nothing listens there. The present connection would acknowledge what it has not committed.
  config.deliver_subject.append("_durable");
  config.replicas = 0;
  if (!Consumer::load_start(config, stream)) {
    config.deliver_policy = DeliverPolicy::by_start_sequence;
    config.start_sequence = temporary.state().next_sequence();
    config.start_time.reset();
  }
  if (complete(config, updated, {.is_clustered = true}).has_value()) {
    return std::nullopt;
  }
  if (config.inactive_threshold == Duration() && !temporary.is_bound()) {
    config.inactive_threshold = unbound_feed_lifetime;
  }
  return config;
}

}  // namespace

void make_feeds_durable(StreamReplica& replica, ConsumerHosts& consumers,
                        const StreamConfig& updated) {
  // A copy that has reconnected has two for a while. The one with a subscriber goes first.
  std::vector<ConsumerHost*> temporaries;
  std::vector<ConsumerHost*> unbound;
  for (const auto& [name, consumer] : consumers) {
    const ConsumerConfig& config = consumer->state().config();
    if (config.is_direct && config.is_sourcing && config.name.find('-', 1) != std::string::npos) {
      (consumer->is_bound() ? temporaries : unbound).push_back(consumer.get());
    }
  }
  temporaries.insert(temporaries.end(), unbound.begin(), unbound.end());
  for (ConsumerHost* const temporary : temporaries) {
    std::optional<ConsumerConfig> config =
        durable_feed_config(*temporary, replica.stream(), updated);
    if (!config.has_value()) {
      continue;
    }
    if (std::string name = config->name; consumers.find(name) == nullptr) {
      ConsumerHost& durable = consumers.add(std::move(name), *std::move(config));
      replica.advisories().consumer_action(durable.state(), "create");
    }
    consumers.remove(*temporary);
  }
}

}  // namespace rubus
