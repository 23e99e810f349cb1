// The memory check sees a node's real allocations, whatever the engine has charged.
#include "sim/world/heap_meter.h"

#include <gtest/gtest.h>

#include <string>

#include "sim/tasks/task.h"
#include "sim/world/hostile_heap.h"
#include "sim/world/world.h"

namespace rubus::sim {
namespace {

RunResult run_on_one_node(void (*play)(TaskWorld&), HeapMood mood = HeapMood::plain) {
  const Task task{.play = play, .nodes = {1}, .store_mib = 64, .has_random_faults = false};
  set_heap_mood(mood);
  RunResult result = run_scenario(task_scenario(task, 1), {});
  set_heap_mood(HeapMood::plain);
  return result;
}

// A sanitizer replaces operator new, and then only message buffers are measured.
TEST(HeapMeter, a_brief_uncharged_copy_fails_the_run_even_just_before_a_crash) {
  const RunResult result = run_on_one_node([](TaskWorld& world) {
    {
      const HeapMeter::Scope as_node(HeapMeter::of_node(0));
      ::operator delete(::operator new (std::size_t{25} << 20U));
    }
    world.restart_all();
  });
  const std::string verdict = result.is_good() ? "" : result.violations.front();
  EXPECT_EQ(mentions(verdict, "node 0 exceeds its memory limit of 32 MiB"), is_heap_hostile());
}

void read_a_large_message_after_a_restart(TaskWorld& world) {
  constexpr std::size_t message_bytes = 1'000'000;
  world.create_stream("A");
  world.publish({{"A.x", message_bytes}});
  world.restart_all();
  world.verify("A");
  require(!is_heap_hostile() || HeapMeter::of_node(0).peak_bytes() >= message_bytes,
          "a disk read is not counted");
}

TEST(HeapMeter, disk_reads_count_and_nothing_depends_on_the_allocator) {
  const RunResult first = run_on_one_node(read_a_large_message_after_a_restart, HeapMood::climbing);
  const RunResult second = run_on_one_node(read_a_large_message_after_a_restart);
  ASSERT_TRUE(first.is_good()) << first.violations.front();
  EXPECT_EQ(first.peak_memory, second.peak_memory);
  EXPECT_EQ(first.chain, second.chain);
}

}  // namespace
}  // namespace rubus::sim
