// OutageCheck: servers react to a dead cable and to a hung disk in time. Runs in every scenario.
//
// - Four seconds after a path has opened, no server still uses a connection that waits for TCP's
//   backoff. A hub may, because only its leaf node can replace the connection.
// - A server logs a disk operation that takes ten seconds.
// A process that was paused meanwhile is excused.
#pragma once

#include <cstdint>
#include <map>

#include "sim/check/check.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"

namespace rubus::sim {

class OutageCheck : public Check {
 public:
  OutageCheck(Stage& stage, Nodes& nodes);

  void on_node_gone(std::uint32_t node, Instant /*now*/) override { disks_.erase(node); }
  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  struct Disk {
    std::multimap<DiskTicket, Instant> requested;
    bool is_reported = false;
  };

  void on_backoff(Wire& wire, std::size_t from);

  Stage& stage_;
  Nodes& nodes_;
  std::map<std::uint32_t, Disk> disks_;  // by node
};

}  // namespace rubus::sim
