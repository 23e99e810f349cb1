// StorageFaults: storage outages and lost files, with the probes that Kubernetes would send.
//
// During an outage a node must stay live and ready. Ten seconds after it, the store must be open
// again. Once every fault has ended, the node must be healthy without any operator.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/world/errands.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"

namespace rubus::sim {

class StorageFaults {
 public:
  StorageFaults(Stage& stage, Errands& errands) : stage_(stage), errands_(errands) {}

  void play(const Fault& fault, Node& node);
  // Another fault may keep the node from reopening its store until `end`.
  void excuse(const Node& node, Instant end);

 private:
  void interrupt(Node& node, Instant end);
  void lose_mount(Node& node, Instant end);
  void hang(Node& node, Instant end, bool ends_with_crash);
  void fail_reads(Node& node, Instant end, std::string_view variant);
  void lose_segment(Node& node);
  void expect_reopened(Node& node);
  void expect_healthy_at_the_end(Node& node);
  void violate(const Node& node, const std::string& what, const MonitorReply& reply);

  Stage& stage_;
  Errands& errands_;
  std::map<std::uint32_t, Instant> failing_until_;  // by node
};

}  // namespace rubus::sim
