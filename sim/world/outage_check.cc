#include "sim/world/outage_check.h"

#include <variant>

#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr Duration replacement_time_max = seconds(4);
constexpr Duration hang_report_time_max = seconds(10);

}  // namespace

OutageCheck::OutageCheck(Stage& stage, Nodes& nodes) : stage_(stage), nodes_(nodes) {
  stage.network.on_backoff = [this](Wire& wire, std::size_t from) { on_backoff(wire, from); };
}

void OutageCheck::on_backoff(Wire& wire, std::size_t from) {
  const Instant opened = stage_.now;
  if (wire.from(from).resumes_at() <= opened + replacement_time_max) {
    return;
  }
  stage_.agenda.add(opened + replacement_time_max, [this, &wire, opened] {
    const bool is_leaf = wire.kind == ConnectionKind::leaf;
    for (std::size_t end = 0; end < (is_leaf ? 1U : 2U); ++end) {
      const WireEnd& socket = wire.ends[end];
      if (socket.has_socket && nodes_[socket.who].frozen_until() + replacement_time_max < opened) {
        violations.push_back("node " + number_text(socket.who) + " keeps a " +
                             (is_leaf ? "leaf connection" : "route") + " to node " +
                             number_text(wire.ends[1 - end].who) +
                             " that is still silent 4 s after the network returned");
      }
    }
  });
}

void OutageCheck::on_step(std::uint32_t node, const ShardStep& step) {
  Disk& disk = disks_[node];
  for (const Input& input : step.batch.inputs) {
    const DiskDone* const done = std::get_if<DiskDone>(&input);
    if (done == nullptr) {
      continue;
    }
    const auto request = disk.requested.extract(done->ticket);
    if (request && step.batch.now - request.mapped() >= hang_report_time_max && !disk.is_reported &&
        nodes_[node].frozen_until() <= request.mapped()) {
      violations.push_back("node " + number_text(node) + " does not log that its disk hangs");
    }
  }
  for (const DiskOp& operation : step.output.disk) {
    if (operation.action != DiskAction::compress) {
      disk.requested.emplace(operation.ticket, step.batch.now);
    }
  }
  for (const LogLine& line : step.output.logs) {
    if (line.text.starts_with("JetStream disk ")) {
      disk.is_reported = line.text.starts_with("JetStream disk hangs");
    }
  }
}

}  // namespace rubus::sim
