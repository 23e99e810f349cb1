// MqttConvergence: retained topics with several writers. A watcher that stays connected ends with
// the retained values and has every acknowledged message, and all watchers see one order.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/client/mqtt_client.h"

namespace rubus::sim {

class MqttConvergence {
 public:
  // Retained, and numbered from 1 across all topics.
  MqttMessage next_message(const std::string& topic, std::uint32_t qos);
  void on_acknowledged(const MqttMessage& message) {
    acknowledged_[message.number] = message.topic;
  }
  void on_connected(const std::string& name) { watchers_[name] = {}; }
  void on_subscribed(const std::string& name) { watchers_[name].first_due = last_sent_ + 1; }

  // Both describe a violation, or return an empty string.
  std::string on_delivered(const std::string& name, const MqttMessage& message);
  // `reader` subscribed after the last publish.
  std::string first_difference(const std::string& name, const std::string& reader) const;

 private:
  // Of one connection.
  struct Watcher {
    std::uint64_t first_due = ~std::uint64_t{0};
    std::map<std::string, std::uint64_t> values;
    std::map<std::uint64_t, std::size_t> places;  // of the first live copies at QoS 1, by number
    std::uint64_t last_live = 0;
  };

  std::uint64_t last_sent_ = 0;
  std::map<std::uint64_t, std::string> acknowledged_;  // topics by number
  std::map<std::string, Watcher> watchers_;
};

}  // namespace rubus::sim
