#include "engine/jetstream/host/consumer_hosts.h"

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
    config.start_sequence = temporary.state().unread().next_sequence();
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

void ConsumerHosts::sync() {
  if (consumers_.changes().empty()) {
    return;
  }
  for (const auto& [number, added] : std::exchange(consumers_.changes(), {})) {
    if (added != nullptr) {
      auto host = std::make_unique<ConsumerHost>(context_, replica_, consumers_.agenda(), added);
      by_number_[number] = host.get();
      by_name_.emplace(added->name(), std::move(host));
    } else {
      recent_ = nullptr;
      by_name_.erase(std::string(find(number)->state().name()));
      by_number_.erase(number);
    }
  }
  ensure(size() == consumers_.by_name().size(), "every consumer has one host");
}

ConsumerHost& ConsumerHosts::add(std::string name, ConsumerConfig config) {
  const std::uint32_t number = consumers_.last_number() + 1;
  replica_.writer().put_consumer({number, std::move(name), context_.step.wall, std::move(config)});
  sync();
  ConsumerHost& added = *find(number);
  added.on_created();
  return added;
}

void ConsumerHosts::remove(ConsumerHost& consumer) {
  consumer.end();
  replica_.writer().delete_consumer(consumer.state());
  sync();
}

void ConsumerHosts::for_each(void (ConsumerHost::*call)()) {
  for (const auto& [name, consumer] : by_name_) {
    (*consumer.*call)();
  }
}

std::vector<WaitingPull> ConsumerHosts::take_pulls() {
  std::vector<WaitingPull> taken;
  for (const auto& [name, consumer] : by_name_) {
    consumer->take_pulls(taken);
  }
  return taken;
}

void ConsumerHosts::shut_down() {
  for_each(&ConsumerHost::shut_down);
  replica_.flush_lazy_entries();
}

void ConsumerHosts::pump() {
  consumers_.agenda().visit_active([this](std::uint32_t number) {
    ConsumerHost* const consumer = find(number);
    consumer->pump();
    return consumer->is_idle();
  });
}

void ConsumerHosts::on_timer() {
  std::vector<ConsumerHost*> inactive;
  consumers_.agenda().activate_due(context_.step.now);
  consumers_.agenda().visit_active([&](std::uint32_t number) {
    ConsumerHost* const consumer = find(number);
    if (!consumer->on_timer()) {
      inactive.push_back(consumer);
    }
    return consumer->is_idle();
  });
  for (ConsumerHost* const consumer : inactive) {
    if (replica_.is_busy()) {
      consumers_.mark_active(consumer->state().number());
    } else {
      replica_.advisories().consumer_action(consumer->state(), "delete");
      remove(*consumer);
    }
  }
}

void ConsumerHosts::keep_pulls_informed() {
  consumers_.agenda().activate_due(context_.step.now);
  consumers_.agenda().visit_active([this](std::uint32_t number) {
    find(number)->keep_pulls_informed();
    return false;
  });
  replica_.wake_at(next_due());
}

void ConsumerHosts::make_feeds_durable(const StreamConfig& updated) {
  // A copy that has reconnected has two for a while. The one with a subscriber goes first.
  std::vector<ConsumerHost*> temporaries;
  std::vector<ConsumerHost*> unbound;
  for (const auto& [name, consumer] : by_name_) {
    const ConsumerConfig& config = consumer->state().config();
    if (config.is_direct && config.is_sourcing && config.name.find('-', 1) != std::string::npos) {
      (consumer->is_bound() ? temporaries : unbound).push_back(consumer.get());
    }
  }
  temporaries.insert(temporaries.end(), unbound.begin(), unbound.end());
  for (ConsumerHost* const temporary : temporaries) {
    std::optional<ConsumerConfig> config =
        durable_feed_config(*temporary, replica_.stream(), updated);
    if (!config.has_value()) {
      continue;
    }
    if (std::string name = config->name; find(name) == nullptr) {
      ConsumerHost& durable = add(std::move(name), *std::move(config));
      replica_.advisories().consumer_action(durable.state(), "create");
    }
    remove(*temporary);
  }
}

}  // namespace rubus
