// CopyWorkload: mirrors, sources and memory streams on a cluster with a leaf node (knob `copies`).
//
// Publishers run until the last fault has ended. Then each copy must hold every message of its
// origins once and in order. The memory stream must never reach a disk, and may lack only what the
// restart of a majority explains.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "sim/check/check.h"
#include "sim/world/requester.h"

namespace rubus::sim {

class CopyWorkload : public PollingWorkload {
 public:
  CopyWorkload(Stage& stage, Nodes& nodes);

  bool is_done() const override { return is_done_; }
  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  struct Published {
    std::string payload;  // "ORIGIN#N"
    std::uint64_t sequence = 0;
    bool may_be_lost = false;
  };
  struct Observed {
    std::string name;
    Requester client;
    std::vector<std::string> origins;  // of its messages
    std::vector<Published> acknowledged = {};
    std::map<std::string, std::deque<Published>> expected = {};  // by origin
  };

  void add_stream(const std::string& name, bool is_on_leaf, const std::string& settings,
                  std::vector<std::string> origins);
  void tick();
  void publish(Observed& stream);
  bool may_memory_be_lost(Instant sent) const;
  void begin_reading(Observed& stream);
  void read_from(Observed& stream, std::uint64_t sequence);
  bool on_read_response(Observed& stream, const Frame& frame);

  Stage& stage_;
  Nodes& nodes_;
  const std::size_t hubs_;
  Instant publish_until_;
  std::deque<Observed> streams_;
  std::uint64_t ticks_ = 0;
  bool is_reading_ = false;
  bool is_done_ = false;
};

}  // namespace rubus::sim
