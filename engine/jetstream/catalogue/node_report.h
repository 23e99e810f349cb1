// NodeReport: what a server tells its peers about itself outside the metadata log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/peer_clocks.h"
#include "engine/raft/raft_types.h"

namespace rubus {

struct StreamSummary {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  std::uint64_t consumers = 0;
  std::uint64_t last_sequence = 0;
  WallTime last_time;
};

struct NodeReport {
  static constexpr std::size_t streams_max = 1000;

  std::uint64_t question = 0;  // not 0: the receiver replies with this number as `answer`
  std::uint64_t answer = 0;
  bool wants_streams = false;   // in that reply
  bool offers_streams = false;  // from its time as a standalone server
  bool is_stopping = false;     // or impaired: it gets leaders and replicas last
  bool is_receiver_removed = false;
  std::uint64_t peers = 0;                     // that the sender is connected to; 0: not reported
  std::optional<ClockReading> clock;           // only with `peers`
  std::vector<ReplacedClock> replaced_clocks;  // only with `clock`
  SortedMap<std::string, AccountUsage> accounts;  // only an answer counts consumers
  // Only in an answer:
  std::uint64_t leaders = 0;  // of streams with several replicas
  SortedMap<GroupId, StreamSummary>
      streams;  // led by the sender, without a replica on the receiver
};

std::string node_report_frame(const NodeReport& report);
std::optional<NodeReport> read_node_report(std::string_view frame);

}  // namespace rubus
