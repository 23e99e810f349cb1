#include "sim/scenario/load_swarm.h"

#include <algorithm>
#include <initializer_list>
#include <string>

#include "engine/base/text_number.h"
#include "sim/scenario/swarm_drawer.h"

namespace rubus::sim {

namespace {

constexpr std::int64_t kib = 1024;
constexpr std::int64_t mib = 1024 * kib;

class LoadDrawer : SwarmDrawer {
 public:
  LoadDrawer(std::uint64_t seed, std::uint32_t nodes) : SwarmDrawer(seed), nodes_(nodes) {}

  Scenario draw() {
    draw_pods();
    if (seed_ % 3 == 1) {
      draw_floods(pick("bytes", {16, 16, 128}), knob("count", 60'000, 150'000));
    } else if (seed_ % 3 == 2) {
      const std::int64_t bytes = pick("bytes", {4 * kib, 16 * kib, 128 * kib, 1000 * kib});
      draw_floods(bytes, overload_bytes() / bytes);
    } else {
      draw_stalled_subscribers();
    }
    Workload& bystander = add_workload(WorkloadKind::trickle, "SENSOR");
    bystander.via = chance("bystander on the same node", 60) ? via() : any_node("bystander");
    if (seed_ % 3 == 0 && bystander.via == Via::follower && via() == Via::follower) {
      // A core flood fills the socket buffers, which delays everything else on its route.
      bystander.via = Via::other_follower;
    }
    return scenario_;
  }

 private:
  std::int64_t pick(std::string_view name, std::initializer_list<std::int64_t> values) const {
    return values.begin()[number(name, 0, values.size() - 1)];
  }
  Via via() const { return seed_ % 2 == 1 ? Via::leader : Via::follower; }
  Via any_node(std::string_view name) const { return static_cast<Via>(number(name, 0, 2)); }
  // More than a node can buffer.
  std::int64_t overload_bytes() const { return scenario_.knobs.memory_mb * mib * 5 / 4; }

  Workload& add_workload(WorkloadKind kind, const std::string& name) {
    Workload& workload = scenario_.workloads.emplace_back();
    workload.kind = kind;
    workload.name = name;
    workload.via = via();
    workload.replicas = std::min<std::int64_t>(nodes_, 3);
    return workload;
  }

  void draw_pods() {
    Knobs& knobs = scenario_.knobs;
    knobs.streams = 1;
    knobs.cpu_millicores = pick("cpu", {60, 200, 200, 1000});
    knobs.memory_mb = pick("memory", {64, 64, 96});
    knobs.disk_us = pick("disk", {200, 2'000, 20'000});
    knobs.peer_latency_us = knob("peer latency", 100, 1'000);
    knobs.peer_socket_bytes = pick("peer socket", {256 * kib, mib, 4 * mib});
    // As in io/shard/ and the default configuration.
    knobs.read_bytes = 256 * kib;
    knobs.batch_limit = 1;
    knobs.write_pieces = 64;
    knobs.write_bytes = 4 * mib;
    knobs.peer_ping_ms = 30'000;
    knobs.peer_write_deadline_ms = 10'000;
    scenario_.nodes.resize(nodes_);
    for (std::size_t node = 1; node < nodes_; ++node) {
      scenario_.nodes[node].routes = {"node0"};
    }
    scenario_.links.emplace_back().socket_bytes = pick("client socket", {256 * kib, mib});
  }

  void draw_floods(std::int64_t bytes, std::int64_t total) {
    const std::int64_t publishers = pick("publishers", {1, 1, 2, 4});
    for (std::int64_t at = 0; at < publishers; ++at) {
      const std::string id = number_text(static_cast<std::uint64_t>(at));
      Workload& flood =
          add_workload(WorkloadKind::flood, chance("own streams", 30) ? "FLOOD" + id : "FLOOD");
      flood.via = at == 0 ? via() : any_node("publisher " + id);
      flood.replicas = chance("unreplicated", 20) ? 1 : flood.replicas;
      flood.bytes = bytes;
      flood.count = total / publishers;
      flood.window = pick("window", {0, 0, 500, flood.count});
    }
  }

  // Each subscriber has its own subject, because queues share the payloads of one subject.
  void draw_stalled_subscribers() {
    const std::int64_t subscribers = knob("subscribers", 3, 8);
    for (std::int64_t at = 0; at < subscribers; ++at) {
      const std::string subject = "feed" + number_text(static_cast<std::uint64_t>(at));
      add_workload(WorkloadKind::stalled, subject).via = Via::leader;
      Workload& flood = add_workload(WorkloadKind::core_flood, subject);
      flood.bytes = pick("bytes", {2 * kib, 16 * kib, 256 * kib});
      flood.count = overload_bytes() / subscribers / flood.bytes;
    }
    add_workload(WorkloadKind::subscriber, "feed0").via = Via::leader;
  }

  std::uint32_t nodes_;
};

}  // namespace

Scenario load_scenario(std::uint64_t seed, std::uint32_t nodes) {
  return LoadDrawer(seed, nodes).draw();
}

}  // namespace rubus::sim
