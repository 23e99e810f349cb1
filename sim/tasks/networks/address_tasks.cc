// Kubernetes gives a stopped pod's address to another pod. Here that pod belongs to another
// installation with the same cluster name and no password, and must never get a route (ADR 180).
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

constexpr std::uint32_t outsider = 3;

// Half of the seeds name every server. In the others, all but the first are found by gossip.
void add_outsider(Scenario& scenario) {
  for (ScenarioNode& node : scenario.nodes) {
    node.routes.resize(scenario.seed % 2 == 0 ? outsider : 1);
  }
  scenario.nodes[outsider].routes.clear();
  scenario.knobs.streams = static_cast<std::int64_t>(scenario.seed / 2 % 2);
  scenario.configure_node = [](std::uint32_t node, Options& options) {
    options.cluster.jetstream_peers = outsider;
    options.jetstream.enabled = options.jetstream.enabled && node != outsider;
  };
}

std::uint64_t route_count(TaskWorld& world, std::uint32_t node) {
  return number_in(world.monitor(world.nodes()[node], "/routez"), "num_routes");
}

void wait_for_mesh(TaskWorld& world) {
  world.eventually(seconds(30), "the three servers do not form a mesh", [&] {
    world.wait(milliseconds(200));
    require(route_count(world, outsider) == 0, "the server of another installation has a route");
    return route_count(world, 0) == 2 && route_count(world, 1) == 2 && route_count(world, 2) == 2;
  });
}

void pass_addresses_on(TaskWorld& world) {
  for (int round = 0; round < 4; ++round) {
    wait_for_mesh(world);
    world.wait(seconds(3));  // an address is trusted for 2 s after its last confirmation
    Node& node = world.nodes()[world.random().below(outsider)];
    const std::string address = host_text(node.address(0));
    const std::int64_t absence_us = 1'000'000 + draw(world, 20'000'000);
    if (one_in(world, 2)) {
      world.inject({FaultKind::forget, {}, "node" + number_text(node.number()), absence_us, 0});
    }
    const FaultKind kind = one_in(world, 2) ? FaultKind::crash : FaultKind::power_off;
    world.inject({kind, {node.number()}, {}, absence_us, 0});
    node.change_address();
    const std::int64_t unused_us = one_in(world, 2) ? 0 : draw(world, 1'000'000);
    world.wait(microseconds(unused_us));
    world.stage().reused_addresses[address] = outsider;
    world.wait(microseconds(absence_us - unused_us) + seconds(1));
  }
  wait_for_mesh(world);
}

}  // namespace

std::vector<Task> address_tasks() {
  return {{.name = "networks/former_address",
           .play = pass_addresses_on,
           .nodes = {outsider + 1},
           .has_random_faults = false,
           .configure = add_outsider}};
}

}  // namespace rubus::sim
