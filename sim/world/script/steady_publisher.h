// SteadyPublisher: the client of a script's `publish` line. It creates its stream, publishes at a
// fixed rate, and finally reads back every acknowledged message.
//
// It repeats a publish every 250 ms, with the same message ID. Unless it is pinned to a node, it
// leaves one that is down, frozen or cut off from the majority.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/script.h"
#include "sim/world/load_connection.h"
#include "sim/world/script/read_back.h"

namespace rubus::sim {

class SteadyPublisher {
 public:
  struct Outcome {
    std::uint64_t acknowledged = 0;
    std::int64_t highest_latency = 0;
    std::int64_t highest_latency_at = 0;
    std::vector<ClientWait> waits;  // the long ones, and each that was the longest so far
  };

  SteadyPublisher(Stage& stage, Nodes& nodes, const ScriptLoad& load);

  void publish_for(std::int64_t length_us);
  void verify(Duration scan_patience);
  void close();
  // Reconnects and repeats requests.
  void tick();
  void on_ready(const Wire& wire);

  bool is_idle() const { return read_back_ ? read_back_->is_done() : pending_.empty(); }
  const std::string& last_error() const { return last_error_; }
  const Outcome& outcome() const { return outcome_; }
  ReadBack::Outcome read_back() const {
    return read_back_ ? read_back_->outcome() : ReadBack::Outcome();
  }

 private:
  enum class Phase : std::uint8_t { creating, publishing, verifying, closed };
  struct Request {
    std::int64_t first_sent = 0;
    std::int64_t last_sent = 0;
  };

  bool is_usable(const Node& node) const;
  void choose_connection();
  void publish_next();
  void request(std::uint64_t id);
  void send(std::uint64_t id);
  void on_response(const Frame& frame);
  bool on_ack(std::uint64_t id, const Frame& frame);
  void end_wait(bool has_ended);
  std::string inbox() const;

  Stage& stage_;
  Nodes& nodes_;
  const ScriptLoad& load_;
  Phase phase_ = Phase::creating;
  std::optional<LoadConnection> connection_;
  std::map<std::uint64_t, Request> pending_;  // by message number
  std::uint64_t next_ = 0;
  std::int64_t start_ = 0;
  std::int64_t end_ = 0;
  std::int64_t waiting_since_ = 0;
  std::int64_t longest_wait_ = 0;
  std::vector<ReadBack::Ack> acks_;
  std::optional<ReadBack> read_back_;
  std::string last_error_ = "no response";
  Outcome outcome_;
};

}  // namespace rubus::sim
