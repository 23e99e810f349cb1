// HistoryCapture: fills RunResult::history with the events of all nodes, in true virtual time, and
// with the faults and acknowledgement latencies of the scenario's steps.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/check/check.h"
#include "sim/world/stage.h"

namespace rubus::sim {

class HistoryCapture : public Check {
 public:
  explicit HistoryCapture(Stage& stage);

  void on_step(std::uint32_t node, const ShardStep& step) override;
  void on_node_gone(std::uint32_t node, Instant now) override;
  void on_said(const Wire& wire, const ClientOperation& what, Instant now) override;
  void on_read(const Wire& wire, const Frame& frame, Instant now) override;
  // The shutdown that follows is no part of the scenario.
  void judge(Instant /*now*/) override { is_finished_ = true; }

 private:
  struct Process {
    std::int64_t run = 0;
    std::int64_t started_us = 0;
  };

  Stage& stage_;
  RunHistory& history_;
  std::vector<Process> processes_;                // by node
  std::map<std::string, std::int64_t> requests_;  // when each reply subject was first used
  bool is_finished_ = false;
};

}  // namespace rubus::sim
