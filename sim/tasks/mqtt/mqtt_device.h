// MqttDevice: an MQTT client for tasks. It goes to another node after a disconnect or a silence.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/mqtt_client.h"
#include "sim/world/load_connection.h"
#include "sim/world/task/task_world.h"

namespace rubus::sim {

class MqttDevice {
 public:
  MqttDevice(TaskWorld& world, MqttSettings settings)
      : world_(world), client_(std::move(settings)) {}

  void subscribe() {
    run_until("an MQTT client cannot subscribe",
              [this] { return client_.is_connected() && client_.is_subscribed(); });
  }

  // Does not wait, and does nothing while a device with a filter awaits a SUBACK.
  void try_subscribe(const std::string& filter, std::uint32_t qos) {
    if (client_.is_subscribed() || client_.settings().filter.empty()) {
      client_.subscribe(filter, qos);
    }
    poll();
  }

  // Returns when the server has acknowledged or refused the message.
  void publish(std::uint64_t number) {
    run_until("an MQTT client cannot connect", [this] { return client_.is_connected(); });
    client_.publish({"queue/a", number, 2, false});
    await_replies();
  }

  // Sends `count` messages with consecutive numbers at once, and waits for their acknowledgements.
  void publish_run(MqttMessage message, std::uint64_t count) {
    connect();
    for (; count > 0; --count, ++message.number) {
      client_.publish(message);
    }
    poll();
    await_replies();
  }
  void await_replies() {
    run_until("an MQTT publish gets no response", [this] { return client_.in_flight() == 0; });
  }

  void listen_for(std::size_t total) {
    run_until("an MQTT message does not arrive", [&] { return delivered.size() >= total; });
  }

  void listen_until_silence() {
    poll();
    run_until("an MQTT queue does not end",
              [this] { return client_.is_connected() && world_.now() > heard_at_ + seconds(2); });
  }

  void disconnect() {
    if (wire_ != nullptr && wire_->ends[0].has_socket) {
      world_.stage().network.close_socket(*wire_, 0);
    }
    wire_ = nullptr;
    client_.on_connection_lost();
  }

  // With a DISCONNECT, which discards the will.
  void leave() {
    client_.disconnect();
    poll();
    disconnect();
  }

  void connect() {
    run_until("an MQTT client cannot connect", [this] { return client_.is_connected(); });
  }
  void send(const MqttMessage& message) {
    connect();
    client_.publish(message);
    poll();
  }
  // Retained. Above QoS 0 it returns after the acknowledgement.
  void report(const std::string& topic, std::uint64_t number, std::uint32_t qos) {
    send({topic, number, qos, true});
    await_replies();
  }
  bool is_connected() const { return client_.is_connected(); }
  void stay_connected() {
    if (client_.is_connected()) {
      client_.ping();
    }
    poll();
  }

  Node* server = nullptr;                       // null: any
  std::map<std::string, std::uint64_t> values;  // the last one of each topic
  std::vector<std::uint64_t> acknowledged;
  std::vector<std::uint64_t> delivered;

 private:
  void run_until(const char* failure, const std::function<bool()>& is_done) {
    world_.eventually(seconds(30), failure, [&] {
      for (int turn = 0; turn < 10 && !is_done(); ++turn) {
        poll();
        world_.wait(milliseconds(5));
      }
      return is_done();
    });
  }

  void poll() {
    Stage& stage = world_.stage();
    if (wire_ == nullptr) {
      Node& node = server != nullptr ? *server
                                     : world_.nodes()[world_.random().below(world_.nodes().size())];
      if (!node.is_listening()) {
        return;
      }
      wire_ = &connect_workload(stage, node, ConnectionKind::mqtt);
      heard_at_ = stage.now;
      client_.connect();
    }
    Pipe& pipe = wire_->to(0);
    while (wire_->ends[0].has_socket && pipe.has_arrived()) {
      take(client_.receive(pipe.take(pipe.arrived_bytes())));
      stage.network.on_space(*wire_, 1);
    }
    if (!wire_->ends[0].has_socket || pipe.is_at_end() || stage.now > heard_at_ + seconds(4)) {
      disconnect();
      return;
    }
    client_.unsent().erase(0, wire_->from(0).send(stage.now, client_.unsent()));
    stage.network.arm(*wire_);
  }

  void take(const MqttEvents& events) {
    require(events.violation.empty(), client_.settings().id + " " + events.violation);
    heard_at_ = world_.now();
    for (const MqttMessage& message : events.acknowledged) {
      acknowledged.push_back(message.number);
    }
    for (const MqttMessage& message : events.delivered) {
      delivered.push_back(message.number);
      values[message.topic] = message.number;
    }
  }

  TaskWorld& world_;
  MqttClient client_;
  Wire* wire_ = nullptr;
  Instant heard_at_;
};

inline void use_mqtt(Scenario& scenario) { scenario.knobs.mqtt = 1; }

// The retained values under home/, by topic.
inline std::map<std::string, std::uint64_t> read_retained(TaskWorld& world) {
  MqttDevice reader(world, {.id = "reader", .is_persistent = false, .filter = "home/#"});
  reader.subscribe();
  reader.listen_until_silence();
  reader.disconnect();
  return reader.values;
}

inline constexpr std::uint64_t offline = 1;
inline constexpr std::uint64_t online = 2;

inline MqttSettings with_status(std::string id, const std::string& topic) {
  return {.id = std::move(id), .is_persistent = false, .will = {topic, offline, 1, true}};
}

inline void keep_connected(TaskWorld& world, const std::vector<MqttDevice*>& devices,
                           Duration length) {
  for (const Instant end = world.now() + length; world.now() < end; world.wait(milliseconds(100))) {
    for (MqttDevice* const device : devices) {
      device->stay_connected();
    }
  }
}

inline void require_values(TaskWorld& world, const std::map<std::string, std::uint64_t>& expected) {
  std::map<std::string, std::uint64_t> stored = read_retained(world);
  for (const auto& [topic, value] : expected) {
    require(stored[topic] == value,
            topic + " ends as " + number_text(stored[topic]) + ", not " + number_text(value));
  }
}

}  // namespace rubus::sim
