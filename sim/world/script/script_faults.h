// ScriptFaults: injects the faults of a script. It follows elections in order to resolve targets
// such as "the leader of EVENTS" at the time of the fault.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/script.h"
#include "sim/world/faults.h"

namespace rubus::sim {

class ScriptFaults {
 public:
  ScriptFaults(Stage& stage, Nodes& nodes, Faults& faults)
      : stage_(stage), nodes_(nodes), faults_(faults), busy_until_(stage.scenario.nodes.size()) {}

  void on_event(std::uint32_t node, const HistoryEvent& event);
  void inject(const ScriptFault& fault);
  // When a stream's leadership moved to another node.
  const std::vector<std::int64_t>& leader_changes() const { return leader_changes_; }

 private:
  using Numbers = std::vector<std::uint32_t>;
  struct Group {
    std::uint32_t leader = 0;  // the last one elected
    std::int64_t term = 0;
    std::set<std::uint32_t> members;
  };

  Numbers resolve(const ScriptFault& fault);
  std::uint32_t choose_follower(const Group& group, const Numbers& taken) const;
  void apply(const ScriptFault& fault, const Numbers& targets);

  Stage& stage_;
  Nodes& nodes_;
  Faults& faults_;
  std::map<std::string, Group> groups_;  // by stream
  std::vector<Instant> busy_until_;      // by node: the end of its faults
  std::vector<std::int64_t> leader_changes_;
};

}  // namespace rubus::sim
