// Bootstrap without jetstream_peers: every graph of routes as a pure decision, and the usual ones
// in the simulator.
#include "engine/jetstream/catalogue/bootstrap.h"

#include <gtest/gtest.h>

#include <array>

#include "engine/base/random.h"
#include "sim/world/world.h"

namespace rubus::sim {
namespace {

constexpr unsigned graph_size = 4;
constexpr unsigned everyone = (1U << graph_size) - 1;
using RouteGraph = std::array<unsigned, graph_size>;  // the servers that each one names, as bits

BootstrapPlan plan_in(const RouteGraph& graph, unsigned self, unsigned connected) {
  const std::array<std::string, graph_size> ids{"A", "B", "C", "D"};
  std::array<Greeting, graph_size> greetings;
  std::vector<BootstrapServer> servers;
  for (unsigned server = 0; server < graph_size; ++server) {
    std::vector<std::string> named;
    for (unsigned other = 0; other < graph_size; ++other) {
      if (other == server || (graph[server] >> other & 1U) != 0) {
        named.push_back(ids[other]);
      }
    }
    greetings[server].nodes = named.size();
    greetings[server].named = named_servers_digest(named);
    if ((connected >> server & 1U) != 0) {
      servers.push_back(
          {{server + 1}, ids[graph_size - 1 - server], ids[server], &greetings[server]});
    }
  }
  return plan_bootstrap({self + 1}, servers);
}

// The servers that bootstrap, as bits.
unsigned founders_in(const RouteGraph& graph, unsigned connected) {
  unsigned founders = 0;
  for (unsigned self = 0; self < graph_size; ++self) {
    if ((connected >> self & 1U) != 0 && !plan_in(graph, self, connected).voters.empty()) {
      founders |= 1U << self;
    }
  }
  return founders;
}

TEST(Bootstrap, one_server_bootstraps_in_any_partition_or_all_name_the_setting) {
  constexpr unsigned routes_to_self = 0x8421;
  for (unsigned bits = 0; bits <= 0xFFFF; ++bits) {
    if ((bits & routes_to_self) != 0) {
      continue;
    }
    const RouteGraph graph{bits & 15U, bits >> 4U & 15U, bits >> 8U & 15U, bits >> 12U};
    const unsigned founder = founders_in(graph, everyone);
    ASSERT_EQ(founder & (founder - 1), 0U) << bits;
    for (unsigned self = 0; self < graph_size && founder == 0; ++self) {
      ASSERT_NE(plan_in(graph, self, everyone).problem.find("jetstream_peers"), std::string::npos);
    }
    for (unsigned part = 1; part < everyone && founder != 0; ++part) {
      ASSERT_EQ(founders_in(graph, part) & ~founder, 0U) << bits << " " << part;
    }
  }
}

RunResult create_stream_with(const std::array<std::string, 3>& routes, std::uint64_t seed) {
  RandomStream random(seed, "start times");
  std::string text =
      "scenario 1\nseed " + std::to_string(seed) + "\nknob streams 1\nknob infer_peers 1\n";
  for (const std::string& each : routes) {
    text += "node routes=" + each +
            " start_us=" + std::to_string(random.below(seed % 2 == 0 ? 1000 : 2'000'000)) + "\n";
  }
  text +=
      "client latency_us=100 returns\n6000000 0 open\n6000000 0 api STREAM.CREATE.S "
      R"(body={"name":"S","subjects":["s.>"],"storage":"file","num_replicas":3})"
      "\n7000000 0 store s.a bytes=10 id=one\n";
  std::string why;
  const std::optional<Scenario> scenario = parse_scenario(text, why);
  EXPECT_TRUE(scenario) << why;
  RunOptions options;
  options.has_trace = false;
  return run_scenario(scenario.value(), options);
}

TEST(Bootstrap, one_seed_route_per_server_forms_a_cluster) {
  for (const std::array<std::string, 3>& routes :
       {std::array<std::string, 3>{"node1", "node0", "node0"},
        {"node2", "node2", "node1"},
        {"node1", "node1", "node1"},
        {"node1", "node2", "node0"},
        {"node0", "node0", "node1"}}) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
      const RunResult result = create_stream_with(routes, seed);
      ASSERT_TRUE(result.is_good()) << testing::PrintToString(routes) << " seed " << seed << ": "
                                    << result.violations.front();
      ASSERT_GT(result.acknowledged, 0U) << testing::PrintToString(routes) << " seed " << seed;
    }
  }
}

TEST(Bootstrap, two_seeds_that_do_not_name_each_other_form_no_cluster) {
  EXPECT_EQ(create_stream_with({"node0", "node1", "node0,node1"}, 2).acknowledged, 0U);
}

}  // namespace
}  // namespace rubus::sim
