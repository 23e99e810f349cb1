#include "engine/jetstream/catalogue/memory_report.h"

#include <utility>

#include "engine/jetstream/catalogue/node_frames.h"

namespace rubus {

std::string memory_report_frame(const MemoryLoad& load, const ReplicaSizes& replicas) {
  std::string frame = begin_node_frame(NodeFrame::memory_report);
  PackWriter writer(frame);
  for (const std::uint64_t value : {load.limit, load.state, load.consumers, load.message_ids,
                                    replicas.count, replicas.unlisted_average}) {
    writer.number(value);
  }
  writer.number(replicas.listed.size());
  for (const auto& [group, bytes] : replicas.listed) {
    writer.number(group.value);
    writer.number(bytes);
  }
  writer.number(replicas.oversized.size());
  for (const GroupId group : replicas.oversized) {
    writer.number(group.value);
  }
  return frame;
}

std::optional<MemoryReport> read_memory_report(std::string_view frame) {
  PackReader reader = open_node_frame(frame);
  MemoryReport report;
  report.load = {reader.number(), reader.number(), reader.number(), reader.number()};
  report.replicas.count = reader.number();
  report.replicas.unlisted_average = reader.number();
  const std::uint64_t listed = reader.count();
  if (listed > ReplicaSizes::listed_divisor) {
    return std::nullopt;
  }
  for (std::uint64_t left = listed; left > 0; --left) {
    const GroupId group{reader.number()};
    report.replicas.listed[group] = reader.number();
  }
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    report.replicas.oversized.insert(GroupId{reader.number()});
  }
  return reader.is_done() ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace rubus
