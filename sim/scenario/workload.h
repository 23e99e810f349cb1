// Workload: a client that generates sustained load, as a value with a text form.
//
// A step describes one operation; a workload describes up to millions. The simulator creates the
// streams that the workloads name, then starts all workloads together (world/workloads.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace rubus::sim {

enum class WorkloadKind : std::uint8_t {
  flood,       // publishes `count` messages to stream `name` as fast as the server reads
  trickle,     // publishes about ten messages a second to stream `name`, one at a time
  core_flood,  // publishes `count` core messages to subject `name`
  subscriber,  // subscribes to `name` and reads everything
  stalled,     // subscribes to `name` and stops reading
};

// The node that a workload connects to, relative to the leader of the first stream of the
// scenario. Without streams, node 0 counts as the leader.
enum class Via : std::uint8_t { leader, follower, other_follower };

struct Workload {
  WorkloadKind kind = WorkloadKind::flood;
  std::string name;
  Via via = Via::leader;
  std::int64_t count = 1000;
  std::int64_t bytes = 128;     // of each payload
  std::int64_t replicas = 1;    // the first workload that names a stream decides
  std::int64_t window = 0;      // unacknowledged messages; 0 publishes without a reply subject
  std::int64_t wait_ms = 1000;  // the longest that a trickle may wait for an ack

  bool uses_stream() const { return kind == WorkloadKind::flood || kind == WorkloadKind::trickle; }
  bool is_flood() const { return kind == WorkloadKind::flood || kind == WorkloadKind::core_flood; }
};

// "workload flood ORDERS via=follower count=100000 bytes=16"
std::string workload_text(const Workload& workload);
// Parses the words of such a line. On failure, `error` names the invalid word.
std::optional<Workload> parse_workload(std::span<const std::string_view> words, std::string& error);

}  // namespace rubus::sim
