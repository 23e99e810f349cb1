#include <gtest/gtest.h>

#include "storage/ledger/message_probe.h"
#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

// Reads each message alone; the model checks the bytes. Returns how many needed a second disk read.
int read_one_by_one(StoreWorld& world) {
  int misses = 0;
  for (std::uint64_t sequence = 1; sequence <= world.last_sequence(1); ++sequence) {
    world.read(1, sequence, sequence, 1);
    world.finish_step({});
    world.let_disk_work(1);
    misses += world.disk().is_idle() ? 0 : 1;
    world.settle();
  }
  return misses;
}

void restart_without_cache(StoreWorld& world) {
  world.settle();
  world.crash(false, 0);
  world.settle();
}

TEST(PointRead, messages_of_similar_size_take_one_disk_read) {
  StoreWorld world(1, {.identity = 42});
  world.open();
  for (std::size_t count = 0; count < 1000; ++count) {
    world.append(1, 100 + count * 37 % 90, true, true);
  }
  restart_without_cache(world);
  EXPECT_EQ(read_one_by_one(world), 0);
  EXPECT_EQ(world.trouble(), "");
}

TEST(PointRead, page_padding_within_a_run_costs_no_second_read) {
  StoreWorld world(1, {.identity = 42});
  world.open();
  for (std::size_t count = 1; count < 1500; ++count) {
    world.append(1, 190, true, true);
    if (count % 293 == 0) {
      world.settle();
    }
  }
  restart_without_cache(world);
  EXPECT_EQ(read_one_by_one(world), 0);
  EXPECT_EQ(world.trouble(), "");
}

TEST(PointRead, probes_narrow_while_estimates_hold_and_widen_after_a_miss) {
  const rubus::Run run{.last = 256, .place = {}, .bytes = 256 * 250, .own = 256 * 250, .live = 256};
  ProbeSpread spread;
  const auto plan = [&] {
    return plan_probe(1, run, 100, spread.bytes()).value_or(MessageProbe());
  };
  const std::uint32_t widest = plan().bytes;
  for (int hit = 0; hit < 500; ++hit) {
    spread.on_hit(plan(), plan().latest + 60);
  }
  EXPECT_EQ(plan().bytes, 3 * 250 + 4 * 60);
  spread.on_hit(plan(), plan().earliest - 300);
  EXPECT_EQ(plan().bytes, 3 * 250 + 4 * 300);
  spread.on_miss();
  EXPECT_EQ(plan().bytes, widest);
}

TEST(PointRead, uneven_sizes_other_logs_and_truncated_entries_do_not_change_the_result) {
  StoreWorld world(1, {.identity = 42});
  world.open_shared();
  world.open();
  for (std::size_t count = 1; count < 1000; ++count) {
    world.append(1, count % 61 == 0 ? 9000 : 40, true, true);
    world.append(2, 40, true, true);
    if (count % 97 == 0) {
      world.cut(1, 3);
    }
  }
  world.settle();
  read_one_by_one(world);
  restart_without_cache(world);
  EXPECT_GT(read_one_by_one(world), 0);
  EXPECT_EQ(world.trouble(), "");
}

}  // namespace
}  // namespace rubus::test
