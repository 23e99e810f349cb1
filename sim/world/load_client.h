// LoadClient: runs one workload and checks what its client can observe. Every publish that asks
// for an ack is stored, in order; a trickle never waits too long; a subscriber misses nothing.
#pragma once

#include <cstdint>
#include <string>

#include "sim/scenario/workload.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {

class LoadClient {
 public:
  // Connects and subscribes. Publishing starts with the first tick().
  LoadClient(Stage& stage, Node& node, const Workload& workload, std::size_t number);

  // Called about ten times a second. A trickle publishes only while `is_load_running`.
  void tick(bool is_load_running);
  void on_readable();
  void on_writable();

  bool is_done() const;
  std::uint64_t sent() const { return sent_; }
  std::uint64_t received() const { return received_; }  // acks, or a subscriber's messages
  const Workload& workload() const { return workload_; }
  LoadConnection& connection() { return connection_; }

 private:
  bool wants_acks() const;
  void publish();
  void on_ack(const Frame& frame);
  void check_wait();

  Stage& stage_;
  const Workload& workload_;
  std::string inbox_;  // prefix; the message number follows
  LoadConnection connection_;
  std::string payload_;
  bool has_started_ = false;
  std::uint64_t sent_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t expected_ = 0;  // what `received_` must reach
  std::int64_t last_sequence_ = 0;
  Instant sent_at_;
};

}  // namespace rubus::sim
