// The resource model and the workloads: each limit has an effect, and each liveness check fails
// when its property is violated.
#include <gtest/gtest.h>

#include <string>

#include "sim/scenario/load_swarm.h"
#include "sim/world/cpu_quota.h"
#include "sim/world/heap_meter.h"
#include "sim/world/hostile_heap.h"
#include "sim/world/world.h"

namespace rubus::sim {
namespace {

constexpr const char* three_nodes = "node\nnode routes=node0\nnode routes=node0\n";

RunResult run_load(const std::string& setup, const std::string& workloads) {
  std::string error;
  const auto scenario =
      parse_scenario("scenario 1\nknob streams 1\n" + setup + "client\n" + workloads, error);
  EXPECT_EQ(error, "");
  RunOptions options;
  options.has_trace = false;
  return run_scenario(scenario.value_or(Scenario()), options);
}

void expect_violation(const RunResult& result, const std::string& text) {
  ASSERT_FALSE(result.is_good()) << text;
  EXPECT_NE(result.violations.front().find(text), std::string::npos) << result.violations.front();
}

Instant at_ms(std::int64_t count) { return Instant() + milliseconds(count); }

TEST(CpuQuota, work_beyond_the_quota_waits_for_the_next_period) {
  CpuQuota cpu(200, Instant());
  EXPECT_EQ(cpu.run(at_ms(0), milliseconds(15)), at_ms(15));
  EXPECT_EQ(cpu.run(at_ms(30), milliseconds(10)), at_ms(105));
  EXPECT_EQ(cpu.run(at_ms(30), milliseconds(50)), at_ms(315));
}

TEST(CpuQuota, unused_quota_is_not_saved) {
  CpuQuota cpu(200, Instant());
  EXPECT_EQ(cpu.run(at_ms(1090), milliseconds(31)), at_ms(1201));
}

TEST(HeapMeter, counts_only_allocations_in_its_scope) {
  HeapMeter& meter = HeapMeter::of_node(0);
  meter.restart();
  for (int round = 0; round < 3; ++round) {
    const std::string outside(500'000, 'x');
    std::string inside;
    const HeapMeter::Scope scope(meter);
    inside.assign(outside, 0, 100'000);
  }
  EXPECT_EQ(meter.peak_bytes() / 1000, is_heap_hostile() ? 100U : 0U);
}

TEST(Workloads, the_text_form_round_trips) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    const std::string text = scenario_text(load_scenario(seed, 3));
    std::string error;
    EXPECT_EQ(scenario_text(parse_scenario(text, error).value_or(Scenario())), text) << error;
  }
}

TEST(Workloads, invalid_lines_are_refused) {
  for (const std::string line :
       {"", "flood", "drip S", "flood a.b", "flood S count=0", "flood S bytes", "flood S via=home",
        "stalled s count=1", "flood S\n0 0 open"}) {
    std::string error;
    EXPECT_FALSE(parse_scenario("scenario 1\nclient\nworkload " + line, error)) << line;
    EXPECT_TRUE(error.starts_with("line ")) << error;
  }
}

TEST(Workloads, a_flood_takes_longer_under_a_cpu_quota) {
  const std::string flood = "workload flood S count=500 window=1\n";
  const RunResult unlimited = run_load("", flood + "workload trickle T\n");
  const RunResult limited = run_load("knob cpu_millicores 20\n", flood + "workload trickle T\n");
  ASSERT_TRUE(unlimited.is_good() && limited.is_good());
  EXPECT_GT(unlimited.acknowledged, 500U);
  EXPECT_GT(limited.acknowledged, unlimited.acknowledged + 5);  // the trickle ran longer
  EXPECT_LT(unlimited.longest_wait, milliseconds(20));
  EXPECT_GT(limited.longest_wait, milliseconds(50));
}

TEST(Workloads, bounded_writes_need_more_turns) {
  const std::string load = "workload core_flood s count=200 bytes=30000\nworkload subscriber s\n";
  const RunResult unlimited = run_load("", load);
  for (const char* limit : {"knob write_pieces 1\n", "knob write_bytes 4096\n"}) {
    const RunResult limited = run_load(limit, load);
    EXPECT_EQ(limited.messages_read, 200U);
    EXPECT_GT(limited.steps, unlimited.steps + 100) << limit;
  }
}

TEST(Workloads, exceeding_the_memory_limit_is_a_violation) {
  expect_violation(run_load("knob memory_mb 9\n", "workload flood S count=4 bytes=1048576\n"),
                   "exceeds its memory limit");
}

TEST(Workloads, a_slow_ack_is_a_violation) {
  expect_violation(run_load("knob disk_us 50000\n", "workload trickle T wait_ms=10\n"),
                   "waited more than 10 ms");
}

TEST(Workloads, refused_and_dropped_messages_are_violations) {
  const std::string flood = "workload flood S count=20 bytes=100000";
  expect_violation(run_load("knob store_mb 1\n", flood + " window=1\n"), "got no ack");
  expect_violation(run_load("knob store_mb 1\n", flood + "\n"), " of 20 messages");
}

TEST(Workloads, elections_and_closed_routes_are_violations) {
  const std::string setup =
      std::string("knob disk_us 20000\nknob peer_ping_ms 30000\n") + three_nodes;
  const std::string flood = "workload flood S count=2000 window=1 replicas=3\n";
  expect_violation(run_load(setup, flood + "4000000 net freeze nodes=0 us=1100000\n"
                                           "6000000 net freeze nodes=1 us=1100000\n"
                                           "8000000 net freeze nodes=2 us=1100000\n"),
                   " leader");
  expect_violation(run_load(setup, flood + "6000000 net cut nodes=0,1\n"), "connection closed");
}

}  // namespace
}  // namespace rubus::sim
