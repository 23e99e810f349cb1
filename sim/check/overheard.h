// Overheard: what a shard was told and what it said in one step, in whole operations and frames.
//
// An operation counts as told when its last byte was handed in; the order is the one in which the
// shard sees them. Of clients only, and not of those who come when the server takes nobody any
// more. A server that starts has to hold publishes, and takes them up client by client (ADR 81).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/check.h"

namespace rubus::sim {

class Overheard {
 public:
  struct Operation : ClientOperation {
    WireNumber wire = 0;
  };

  void on_said(const Wire& wire, const ClientOperation& what) {
    talks_[wire.number].operations.push_back({what, wire.number});
  }
  void listen(const ShardStep& step);
  void on_node_gone();
  // From the next step on, the server holds no publishes.
  void on_startup_ended() { holds_until_ = Instant(); }

  std::vector<Operation> told;
  std::vector<Frame> said;
  std::string violation;  // what was said is no frame

 private:
  struct Talk {
    std::deque<Operation> operations;  // not yet wholly handed in
    std::uint64_t handed_in = 0;       // bytes
    ServerFrames reader;
    bool is_refused = false;      // nobody listens
    std::vector<Operation> held;  // handed in, from its first publish during startup on
  };

  void take_received(WireNumber wire, std::uint64_t bytes, bool is_starting);
  void release(WireNumber wire);

  std::map<WireNumber, Talk> talks_;  // what is on its way outlives its client
  bool is_leaving_ = false;
  std::optional<Instant> holds_until_;  // set in the first step of a process
  std::vector<WireNumber> holding_;     // in the order of their first publishes
};

}  // namespace rubus::sim
