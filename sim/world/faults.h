// Faults: what goes wrong around servers. Each ends by itself, and tells Calm whom it disturbs, and
// how long. A fault without anybody to hit does nothing.
#pragma once

#include <cstdint>

#include "sim/world/errands.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"
#include "sim/world/storage_faults.h"

namespace rubus::sim {

class Faults {
 public:
  Faults(Stage& stage, Nodes& nodes, Errands& errands)
      : stage_(stage), nodes_(nodes), errands_(errands) {}

  void play(const Fault& fault);

 private:
  bool may_lose_segment();
  void play_on_nodes(Fault fault);
  void play_on_node(const Fault& fault, Node& node);
  void play_on_pair(const Fault& fault);
  void play_partition(const Fault& fault);
  void power_off(const Fault& fault, Node& node);
  void lose_time(const Fault& fault, Node& node);
  void wipe(Node& node);
  void spoil_disk(const Fault& fault, Node& node);
  void damage_files(const Fault& fault, Node& node);
  void reload(Node& node);
  void count(FaultKind kind) { ++stage_.result.faults[static_cast<std::size_t>(kind)]; }

  Stage& stage_;
  Nodes& nodes_;
  Errands& errands_;
  StorageFaults storage_{stage_, errands_};
  bool may_lose_segment_ = false;
};

}  // namespace rubus::sim
