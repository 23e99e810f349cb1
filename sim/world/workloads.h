// Workloads: runs the workloads of a scenario and checks liveness under their load.
//
// It creates the streams, connects the clients, and lets them run until every flood is complete.
// Meanwhile no leader may change, no connection between servers may close, and the floods must
// keep moving. In the end each stream holds exactly what was published, on current replicas.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "sim/check/check.h"
#include "sim/world/load_client.h"

namespace rubus::sim {

class Workloads : public Check {
 public:
  Workloads(Stage& stage, Nodes& nodes);

  bool is_done() const { return phase_ == Phase::done; }
  void on_readable(const Wire& wire);  // also after a reset
  void on_writable(const Wire& wire);
  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  enum class Phase : std::uint8_t { creating, running, verifying, done };

  struct StreamState {
    std::int64_t replicas = 1;
    std::uint32_t leader = 0;
    std::uint64_t messages = 0;
    bool is_ready = false;  // it exists, has a leader, and all replicas are current
    std::string last_response = "no response";
    Instant next_request;
  };

  void tick();
  void create_streams();
  void connect_clients();
  void run_clients();
  void poll_streams();
  void on_response(const Frame& frame);
  std::uint64_t published_to(const std::string& stream) const;
  // Describes a flood or subscriber, or else a stream, that is incomplete. Empty if there is none.
  std::string unfinished(bool with_trickles) const;
  void check_progress();
  LoadClient* client_of(const Wire& wire);

  Stage& stage_;
  Nodes& nodes_;
  Phase phase_ = Phase::creating;
  std::optional<LoadConnection> admin_;  // sends the JetStream API requests
  std::deque<LoadClient> clients_;
  std::map<std::string, StreamState> streams_;
  Instant start_at_;
  std::uint64_t progress_ = 0;
  Instant progress_at_;
};

}  // namespace rubus::sim
