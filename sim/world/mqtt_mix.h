// MqttMix: which clients take part in an MQTT scenario, and how they behave (knob `mqtt_mix`).
// Some faults show only on a server that lacks a kind of client, or is idle.
#pragma once

#include <cstdint>

#include "engine/base/random.h"
#include "sim/scenario/scenario.h"

namespace rubus::sim {

class MqttMix {
 public:
  explicit MqttMix(const Scenario& scenario)
      : kind_(scenario.knobs.mqtt_mix),
        random_(scenario.seed, "mqtt mix"),
        servers_(scenario.nodes.size()),
        first_server_(draw(servers_)),
        servers_used_(servers_ - draw(servers_)),
        slowness_(draw(2) == 0 ? 1 : 2 + draw(30)),
        writer_qos_(kind_ == Knobs::sparse_mix ? 2 : draw(4)) {}

  // Each call decides about one client.
  bool has_client() { return draw(2) == 0; }
  bool has_live_watcher() { return kind_ != Knobs::sparse_mix && has_client(); }
  // Zero unless the mix is drawn.
  std::uint64_t draw(std::uint64_t end) {
    return kind_ == Knobs::drawn_mix ? random_.below(end) : 0;
  }

  std::uint64_t server(RandomStream& random) const {
    return (first_server_ + random.below(servers_used_)) % servers_;
  }
  // Multiplies the time between two publishes of a client.
  std::uint64_t slowness() const { return slowness_; }
  std::uint32_t writer_qos(RandomStream& random) const {
    return static_cast<std::uint32_t>(writer_qos_ == 0 ? random.below(2) : writer_qos_ - 1);
  }

 private:
  const std::int64_t kind_;
  RandomStream random_;
  const std::uint64_t servers_;
  const std::uint64_t first_server_;
  const std::uint64_t servers_used_;
  const std::uint64_t slowness_;
  const std::uint64_t writer_qos_;  // plus 1; 0: QoS 0 and 1
};

}  // namespace rubus::sim
