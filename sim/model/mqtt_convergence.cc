#include "sim/model/mqtt_convergence.h"

#include <utility>

#include "engine/base/text_number.h"

namespace rubus::sim {

MqttMessage MqttConvergence::next_message(const std::string& topic, std::uint32_t qos) {
  return {topic, ++last_sent_, qos, true};
}

std::string MqttConvergence::on_delivered(const std::string& name, const MqttMessage& message) {
  Watcher& watcher = watchers_[name];
  const std::string event = name + " received #" + number_text(message.number);
  if (message.number == 0 || message.number > last_sent_) {
    return event + ", which was not published";
  }
  watcher.values[message.topic] = message.number;
  if (message.retain || message.qos == 0 ||
      !watcher.places.emplace(message.number, watcher.places.size()).second) {
    return {};
  }
  const std::uint64_t previous = std::exchange(watcher.last_live, message.number);
  for (const auto& [other_name, other] : watchers_) {
    const auto earlier = other.places.find(previous);
    const auto later = other.places.find(message.number);
    if (earlier != other.places.end() && later != other.places.end() &&
        earlier->second > later->second) {
      return (event + " after #")
          .append(number_text(previous))
          .append(", unlike ")
          .append(other_name);
    }
  }
  return {};
}

std::string MqttConvergence::first_difference(const std::string& name,
                                              const std::string& reader) const {
  if (!watchers_.contains(name) || !watchers_.contains(reader)) {
    return name + " or " + reader + " has not connected";
  }
  const Watcher& watcher = watchers_.at(name);
  for (const auto& [topic, retained] : watchers_.at(reader).values) {
    const auto found = watcher.values.find(topic);
    if (const std::uint64_t own = found == watcher.values.end() ? 0 : found->second;
        own != retained) {
      return (name + " ends with ")
          .append(topic)
          .append(" #")
          .append(number_text(own))
          .append(", but #")
          .append(number_text(retained))
          .append(" is retained");
    }
  }
  for (const auto& [number, topic] : acknowledged_) {
    if (!watcher.values.contains(topic)) {
      return (name + " has no value for ").append(topic);
    }
    if (number >= watcher.first_due && !watcher.places.contains(number)) {
      return name + " stayed connected, but never received #" + number_text(number);
    }
  }
  return {};
}

}  // namespace rubus::sim
