// MqttWorkload: MQTT clients that move between nodes while faults happen (knob `mqtt`).
//
// MqttModel checks what persistent sessions, a shared subscription and a stream receive. A new
// subscription must see a retained message at least as new as the last acknowledged one. A client
// that never returns must have its will published, unless a server logs that a full disk refused
// it; one that returns must end up marked online.
// MqttConvergence checks watchers of retained topics that have several writers.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "engine/base/random.h"
#include "sim/check/check.h"
#include "sim/client/mqtt_client.h"
#include "sim/model/mqtt_convergence.h"
#include "sim/model/mqtt_model.h"
#include "sim/world/mqtt_mix.h"
#include "sim/world/requester.h"

namespace rubus::sim {

class MqttWorkload : public PollingWorkload {
 public:
  MqttWorkload(Stage& stage, Nodes& nodes);

  bool is_done() const override { return phase_ == Phase::done; }
  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  enum class Phase : std::uint8_t { subscribing, publishing, draining, reading, done };
  enum class Role : std::uint8_t {
    publisher,
    subscriber,
    observer,
    device,
    never_returns,
    writer,
    watcher,
    reader
  };
  struct Actor {
    Role role;
    MqttClient client;
    std::string receiver = {};  // its name in the model
    MqttMessage pattern = {};   // of what it publishes
    Wire* wire = nullptr;
    std::optional<std::uint64_t> first_node = {};
    Instant connect_at = {};
    Instant heard_at = {};
  };

  Actor& add(Role role, MqttSettings settings);
  void add_subscriber(const std::string& receiver, const MqttSettings& settings,
                      const MqttModel::Guarantees& guarantees);
  void add_publishers_and_subscribers();
  void add_observer();
  void add_writers_and_watchers();
  void write_state(Actor& actor);
  std::string unconverged() const;
  void add_stream();
  void read_stream(std::uint64_t sequence);
  void tick();
  std::string unfinished() const;
  void begin_next_phase();
  bool may_miss_a_refusal(const Actor& actor) const;
  void act(Actor& actor);
  void connect(Actor& actor);
  void disconnect(Actor& actor, bool closes_socket);
  void read(Actor& actor);
  void on_delivered(const Actor& actor, const MqttMessage& message);
  void note(const Actor& actor, const char* event, const MqttMessage& message);
  void report(const std::string& violation);

  Stage& stage_;
  Nodes& nodes_;
  RandomStream random_;
  MqttMix mix_;
  const Duration response_timeout_;
  const std::uint64_t ticks_per_reconnect_;
  const bool has_stream_;
  Requester stream_client_;
  MqttModel model_;
  MqttConvergence convergence_;
  std::deque<Actor> actors_;
  Phase phase_ = Phase::subscribing;
  Instant faults_end_;
  Instant earliest_phase_end_;
  std::uint64_t ticks_ = 0;
  bool has_device_ = false;
  // Of the observer's current connection.
  std::uint64_t retained_floor_ = 0;
  bool has_seen_retained_ = false;
  bool has_seen_device_online_ = false;
};

}  // namespace rubus::sim
