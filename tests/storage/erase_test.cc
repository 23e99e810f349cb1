// Goal: the bytes of an erased message are nowhere on the disk as soon as a checkpoint calls it
// dropped, whenever the power goes; and nobody else is hurt.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

// Some messages in log 1, each in a frame of its own.
void fill(StoreWorld& world, int messages, std::size_t bytes) {
  world.save_when_wanted();
  world.open();
  for (int count = 0; count < messages; ++count) {
    world.append(1, bytes, true, true);
    world.settle();
  }
}

TEST(Erase, overwrites_the_message_and_nothing_else) {
  StoreWorld world(1, small_store());
  fill(world, 5, 5000);
  const Text gone = world.message(1, 3);
  ASSERT_TRUE(world.is_on_disk(*gone));
  world.erase(1, 3);
  world.settle();
  EXPECT_FALSE(world.is_on_disk(gone->substr(0, 20)));
  EXPECT_FALSE(world.is_on_disk(gone->substr(gone->size() - 20)));
  for (const std::uint64_t sequence : {1U, 2U, 4U, 5U}) {
    EXPECT_TRUE(world.is_on_disk(*world.message(1, sequence))) << sequence;
  }
  for (int start = 0; start < 2; ++start) {
    world.read_all();
    EXPECT_EQ(world.damaged_messages(), 0U);
    world.crash(true, 0);
  }
  EXPECT_EQ(world.trouble(), "");
}

TEST(Erase, a_message_that_came_went_and_was_saved_at_once_is_overwritten_too) {
  StoreWorld world(1, small_store());
  fill(world, 1, 100);
  world.append(1, 100, true, true);
  const Text gone = world.message(1, 2);
  world.erase(1, 2);
  world.save(1, 0, 0);
  world.settle();
  EXPECT_FALSE(world.is_on_disk(*gone));
  world.crash(true, 0);
  EXPECT_EQ(world.trouble(), "");
}

TEST(Erase, goes_on_after_a_loss_of_power_at_any_moment) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    for (std::size_t operations = 0; operations < 12; ++operations) {
      StoreWorld world(seed, small_store());
      fill(world, 4, 9000);
      const Text gone = world.message(1, 4);
      world.erase(1, 4);
      world.finish_step(seconds(1));
      world.finish_step({});
      world.finish_step(milliseconds(100));
      world.let_disk_work(operations / 2);
      world.finish_step(milliseconds(100));
      world.let_disk_work(operations - operations / 2);
      world.crash(true, 0);
      world.settle();
      EXPECT_NE(world.is_on_disk(gone->substr(8000)), world.message(1, 4) == nullptr)
          << seed << " " << operations;
      EXPECT_EQ(world.trouble(), "") << seed << " " << operations;
      if (HasFailure()) {
        return;
      }
    }
  }
}

// Deletes all messages, in a scattered order, and returns their texts.
std::vector<Text> erase_many(StoreWorld& world, std::size_t count) {
  world.save_when_wanted();
  world.open();
  std::vector<Text> gone;
  for (std::size_t sequence = 1; sequence <= count; ++sequence) {
    world.append(1, 100, true, false);
    gone.push_back(world.message(1, sequence));
  }
  world.settle();
  for (std::size_t each = 0; each < count; ++each) {
    world.erase(1, 1 + each * 401 % count);
  }
  world.save(1, 0, 0);
  return gone;
}

TEST(Erase, many_messages_share_their_syncs_and_one_compaction) {
  constexpr std::size_t count = 1000;
  StoreWorld world(1, small_store());
  const std::vector<Text> gone = erase_many(world, count);
  const std::uint64_t syncs = world.disk().synced_writes();
  std::size_t reads = 0;
  world.listener = [&](const std::string& line) {
    reads += line.starts_with("    read ") ? 1U : 0U;
  };
  world.settle();
  EXPECT_LT(world.disk().synced_writes() - syncs, count / 10);
  EXPECT_LT(reads, 2 * count + count / 10);  // each erasure reads its run twice
  world.disk().lose_power();
  for (const Text& each : gone) {
    ASSERT_FALSE(world.is_on_disk(*each));
  }
  EXPECT_EQ(world.trouble(), "");
}

std::size_t count_reads_of_a_start(StoreWorld& world) {
  std::size_t reads = 0;
  world.listener = [&](const std::string& line) {
    reads += line.starts_with("    read ") ? 1U : 0U;
  };
  world.crash(true, 0);
  world.listener = nullptr;
  return reads;
}

TEST(Erase, a_start_does_not_repeat_finished_erasures) {
  constexpr std::size_t count = 1000;
  StoreSettings settings = small_store();
  settings.segment_bytes = 4U << 20U;  // so that nothing is compacted
  StoreWorld world(1, settings);
  erase_many(world, count);
  world.settle();
  EXPECT_LT(count_reads_of_a_start(world), count / 2);  // each repeated erasure is a read
  EXPECT_EQ(world.trouble(), "");
}

TEST(Erase, a_restart_does_not_multiply_unfinished_erasures) {
  constexpr std::size_t count = 1000;
  StoreSettings settings = small_store();
  settings.segment_bytes = 4U << 20U;
  settings.erasures_max = count + 300;  // a mark follows every 256
  StoreWorld world(1, settings);
  const std::vector<Text> gone = erase_many(world, count);
  world.listener = [](const std::string& line) {
    EXPECT_FALSE(line.contains("too many erasures"));
  };
  for (std::size_t step = 0; step < count; ++step) {
    world.finish_step(milliseconds(10));
    world.let_disk_work(1);
  }
  ASSERT_TRUE(world.is_on_disk(*gone[count - 1]));
  world.crash(true, 0);
  EXPECT_TRUE(
      std::ranges::none_of(gone, [&](const Text& each) { return world.is_on_disk(*each); }));
  EXPECT_EQ(world.trouble(), "");
}

TEST(Erase, the_store_reports_too_many_until_they_are_finished) {
  StoreSettings settings = small_store();
  settings.erasures_max = 50;
  StoreWorld world(1, settings);
  erase_many(world, 60);
  world.finish_step({});
  EXPECT_TRUE(world.has_too_many_erasures());
  world.settle();
  EXPECT_FALSE(world.has_too_many_erasures());
}

TEST(Erase, a_stop_does_not_wait_for_unfinished_erasures) {
  StoreWorld world(1, small_store());
  const std::vector<Text> gone = erase_many(world, 1000);
  world.store().stop();
  int steps = 0;
  for (world.finish_step({}); world.store().has_unwritten(); ++steps) {
    world.let_disk_work(1);
    world.finish_step(milliseconds(100));
  }
  EXPECT_LT(steps, 100);
  world.crash(false, 0);
  EXPECT_TRUE(
      std::ranges::none_of(gone, [&](const Text& each) { return world.is_on_disk(*each); }));
  EXPECT_EQ(world.trouble(), "");
}

TEST(Erase, many_half_overwritten_messages_are_no_damage) {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    StoreWorld world(seed, small_store());
    const std::vector<Text> gone = erase_many(world, 60);
    for (std::size_t left = 60 + 5 * seed; left > 0; --left) {
      world.finish_step(milliseconds(10));
      world.let_disk_work(1);
    }
    world.crash(true, 0);
    world.settle();
    for (const Text& each : gone) {
      ASSERT_FALSE(world.is_on_disk(*each)) << seed;
    }
    ASSERT_EQ(world.trouble(), "") << seed;
  }
}

// A start reads from the page cache what never came to the disk.
TEST(Erase, what_was_overwritten_in_the_page_cache_only_is_overwritten_again) {
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    for (std::size_t operations = 0; operations < 8; ++operations) {
      StoreWorld world(seed, small_store());
      fill(world, 4, 9000);
      const Text gone = world.message(1, 2);
      world.erase(1, 2);
      world.save(1, 0, 0);
      for (std::size_t count = 0; count < operations; ++count) {
        world.finish_step(seconds(1));
        world.let_disk_work(1);
      }
      world.fail_next_write();
      world.settle();
      world.crash(false, 0);
      ASSERT_EQ(world.message(1, 2), nullptr);
      world.disk().lose_power();
      ASSERT_FALSE(world.is_on_disk(gone->substr(0, 20))) << seed << " " << operations;
      ASSERT_FALSE(world.is_on_disk(gone->substr(8000))) << seed << " " << operations;
      ASSERT_EQ(world.trouble(), "");
    }
  }
}

TEST(Erase, outlives_the_cleaning_of_the_segment_that_asks_for_it) {
  StoreWorld world(1, small_store());
  fill(world, 3, 100);
  const Text gone = world.message(1, 2);
  world.erase(1, 2);
  for (int round = 0; round < 300; ++round) {
    world.append(1, 1000, true, true);
    world.drop(1, world.last_sequence(1), world.last_sequence(1));
    world.finish_step({});
    world.let_disk_work(3);
  }
  world.settle();
  EXPECT_FALSE(world.is_on_disk(*gone));
  EXPECT_NE(world.message(1, 1), nullptr);
  world.read_all();
  world.crash(true, 0);
  EXPECT_EQ(world.trouble(), "");
}

// The reader puts the bit right for itself; on the disk it stays until the next start.
TEST(Erase, finds_a_message_behind_a_head_with_a_wrong_bit) {
  for (const std::uint64_t wrong : {2U, 3U}) {
    StoreWorld world(1, small_store());
    fill(world, 5, 100);
    world.append(1, 60'000, true, true);  // the next segment
    world.settle();
    const Text gone = world.message(1, 3);
    const std::string bytes = world.disk().read({DiskFileKind::segment, 1}, 0, 65536);
    const std::size_t head = bytes.find(*world.message(1, wrong)) - head_bytes;
    world.disk().flip_bit({DiskFileKind::segment, 1}, (head + 10) * 8);
    world.erase(1, 3);
    world.settle();
    EXPECT_FALSE(world.is_on_disk(*gone)) << wrong;
    EXPECT_EQ(world.trouble(), "");
  }
}

// Where a frame is full between the words about the message and the drop of the log, the power may
// go between them, too.
TEST(Erase, a_log_whose_drop_was_lost_still_has_its_messages) {
  StoreSettings small = small_store();
  small.frame_bytes = 4096;
  for (std::size_t bytes = 3800; bytes < 4000; bytes += 8) {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
      StoreWorld world(seed, small);
      fill(world, 1, 100);
      world.save(1, 0, 0);
      world.settle();
      world.append(1, bytes, false, true);
      world.erase(1, 1);
      world.drop_log(1);
      world.finish_step({});
      world.let_disk_work(seed % 3);
      world.crash(true, 0);
      world.settle();
      world.read_all();
      ASSERT_EQ(world.trouble(), "") << bytes << " " << seed;
    }
  }
}

TEST(Erase, an_entry_that_no_checkpoint_stands_for_stays_until_one_does) {
  StoreWorld world(1, small_store());
  world.open_shared();
  for (int count = 0; count < 4; ++count) {
    world.append(1, 100, true, true);
  }
  const Text gone = world.message(1, 4);
  world.erase(1, 4);
  world.save(1, 1, 0);  // of the entry before
  world.settle();
  EXPECT_TRUE(world.is_on_disk(*gone));
  world.crash(true, 0);
  EXPECT_EQ(world.last_index(1), 4U);
  world.save(1, 0, 0);
  world.settle();
  EXPECT_FALSE(world.is_on_disk(*gone));
  EXPECT_EQ(world.trouble(), "");
}

}  // namespace
}  // namespace rubus::test
