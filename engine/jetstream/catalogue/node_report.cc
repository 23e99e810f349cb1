#include "engine/jetstream/catalogue/node_report.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/catalogue/node_frames.h"

namespace rubus {

std::string node_report_frame(const NodeReport& report) {
  std::string frame = begin_node_frame(NodeFrame::report);
  PackWriter writer(frame);
  writer.number(report.question);
  writer.number(report.answer);
  writer.truth(report.wants_streams);
  writer.truth(report.offers_streams);
  writer.truth(report.is_stopping);
  writer.truth(report.is_receiver_removed);
  writer.number(report.accounts.size());
  for (const auto& [name, usage] : report.accounts) {
    writer.text(name);
    for (const std::uint64_t value : {usage.stored.memory, usage.stored.file, usage.consumers,
                                      usage.requests, usage.refusals}) {
      writer.number(value);
    }
  }
  writer.number(report.leaders);
  writer.number(report.streams.size());
  for (const auto& [group, stream] : report.streams) {
    for (const std::uint64_t value :
         {group.value, stream.messages, stream.bytes, stream.consumers, stream.last_sequence}) {
      writer.number(value);
    }
    writer.signed_number(stream.last_time.nanoseconds);
  }
  if (report.peers != 0) {
    writer.number(report.peers);
    if (report.clock.has_value()) {
      writer.signed_number(report.clock->now.nanoseconds);
      writer.signed_number(report.clock->wall.nanoseconds);
      for (const ReplacedClock& each : report.replaced_clocks) {
        writer.signed_number(each.wall.nanoseconds);
        writer.signed_number(each.age.nanoseconds);
      }
    }
  }
  return frame;
}

std::optional<NodeReport> read_node_report(std::string_view frame) {
  PackReader reader = open_node_frame(frame);
  NodeReport report;
  report.question = reader.number();
  report.answer = reader.number();
  report.wants_streams = reader.truth();
  report.offers_streams = reader.truth();
  report.is_stopping = reader.truth();
  report.is_receiver_removed = reader.truth();
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    AccountUsage& usage = report.accounts[std::string(reader.text())];
    usage = {{reader.number(), reader.number()}, reader.number(), reader.number(), reader.number()};
  }
  report.leaders = reader.number();
  const std::uint64_t streams = reader.count();
  if (streams > NodeReport::streams_max) {
    return std::nullopt;
  }
  for (std::uint64_t left = streams; left > 0; --left) {
    StreamSummary& stream = report.streams[GroupId{reader.number()}];
    stream = {reader.number(),
              reader.number(),
              reader.number(),
              reader.number(),
              {reader.signed_number()}};
  }
  report.peers = reader.rest().empty() ? 0 : reader.number();
  if (report.peers != 0 && !reader.rest().empty()) {
    const auto time = [&reader] {  // sums must not overflow
      return std::clamp<std::int64_t>(reader.signed_number(), 0, std::int64_t{1} << 62U);
    };
    report.clock = ClockReading{{time()}, {time()}};
    while (!reader.rest().empty() && report.replaced_clocks.size() < PeerClocks::clocks_max) {
      report.replaced_clocks.push_back({{time()}, {time()}});
    }
  }
  return reader.is_done() ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace rubus
