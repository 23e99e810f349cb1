#include "engine/jetstream/host/consumer_hosts.h"

#include <utility>
#include <vector>

namespace rubus {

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
  return *find(number);
}

void ConsumerHosts::remove(ConsumerHost& consumer) {
  consumer.end();
  replica_.writer().delete_consumer(consumer.state());
  sync();
}

void ConsumerHosts::begin_serving() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->begin_serving();
    consumers_.mark_active(consumer->state().number());
  }
}

void ConsumerHosts::end_serving() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->end_serving();
  }
}

void ConsumerHosts::on_pause() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->on_pause();
  }
}

std::vector<WaitingPull> ConsumerHosts::take_pulls() {
  std::vector<WaitingPull> taken;
  for (const auto& [name, consumer] : by_name_) {
    consumer->take_pulls(taken);
  }
  return taken;
}

void ConsumerHosts::notify_deleted() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->end();
  }
}

void ConsumerHosts::shut_down() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->shut_down();
  }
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
    consumer->on_timer();
    if (consumer->is_abandoned()) {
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

}  // namespace rubus
