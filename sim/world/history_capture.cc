#include "sim/world/history_capture.h"

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

HistoryCapture::HistoryCapture(Stage& stage)
    : stage_(stage), history_(stage.result.history), processes_(stage.scenario.nodes.size()) {
  history_.is_simulated = true;
  std::vector<NodeHistory>& nodes = history_.incident.nodes;
  for (const ScenarioNode& node : stage.scenario.nodes) {
    nodes.push_back(
        {node.server_name.empty() ? "node" + number_text(nodes.size()) : node.server_name, {}});
  }
  for (const ScenarioStep& step : stage.scenario.steps) {
    const Fault& fault = step.fault;
    if (step.kind != StepKind::fault || fault.kind == FaultKind::ask) {
      continue;
    }
    std::string text(fault_name(fault.kind));
    for (const std::uint32_t node : fault.nodes) {
      text.append(" ").append(nodes[node].name);
    }
    text.append(fault.name.empty() ? "" : " ").append(fault.name);
    const bool is_clock = fault.kind == FaultKind::clock;
    text.append(is_clock ? " by " : " for ").append(rounded_duration_text(fault.us));
    history_.faults.push_back({step.at_us, step.at_us + (is_clock ? 0 : fault.us), text});
  }
}

void HistoryCapture::on_step(std::uint32_t node, const ShardStep& step) {
  if (is_finished_) {
    return;
  }
  history_.end = stage_.elapsed_us();
  for (const HistoryEvent& event : step.output.events) {
    if (event.kind == EventKind::started) {
      processes_[node] = {event.run, history_.end};
    }
    history_.incident.nodes[node].events.emplace_back(event).wall_us =
        processes_[node].started_us + event.uptime_us;
  }
}

void HistoryCapture::on_node_gone(std::uint32_t node, Instant /*now*/) {
  if (!is_finished_) {
    history_.final_uptimes[processes_[node].run] =
        stage_.elapsed_us() - processes_[node].started_us;
  }
}

void HistoryCapture::on_said(const Wire& /*wire*/, const ClientOperation& what, Instant /*now*/) {
  if (!what.step.reply.empty() && !what.step.subject.starts_with('$')) {
    requests_.emplace(what.step.reply, stage_.elapsed_us());
  }
}

void HistoryCapture::on_read(const Wire& /*wire*/, const Frame& frame, Instant /*now*/) {
  const auto request = requests_.find(frame.subject);
  if (frame.kind == FrameKind::message && request != requests_.end() &&
      json_number(frame.payload(), "seq") > 0) {
    history_.add_latency(std::string(json_member(frame.payload(), "stream")), stage_.elapsed_us(),
                         stage_.elapsed_us() - request->second);
    requests_.erase(request);
  }
}

}  // namespace rubus::sim
