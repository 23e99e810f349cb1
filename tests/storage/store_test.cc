#include "storage/store.h"

#include <gtest/gtest.h>

#include "engine/base/checksum.h"
#include "engine/base/random.h"
#include "engine/base/visit.h"
#include "tests/storage/start_store.h"
#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

StoreSettings settings() {
  StoreSettings settings;
  settings.identity = 42;
  return settings;
}

TEST(Store, what_came_during_a_flush_leaves_with_one_more) {
  StoreWorld world(1, settings());
  world.open();
  world.append(1, 100, true, true);
  world.finish_step({});
  for (int count = 0; count < 50; ++count) {
    world.append(1, 100, true, true);
    world.finish_step({});
  }
  world.let_disk_work(1);
  EXPECT_EQ(world.durable_index(1), 1U);
  world.let_disk_work(1);
  EXPECT_EQ(world.durable_index(1), 51U);
  EXPECT_EQ(world.trouble(), "");
}

// What the store holds after the same entries, given in runs or one by one.
std::string after_entries(std::uint64_t seed, bool has_runs) {
  StoreSettings chosen = seed % 2 == 0 ? small_store() : settings();
  chosen.frame_bytes = 4096U << seed % 3 * 3;
  StoreWorld world(seed, chosen);
  world.open();
  world.open_shared();
  world.skip_numbers();
  RandomStream random(seed, "runs");
  for (int round = 0; round < 24; ++round) {
    const std::uint64_t log = 1 + random.below(2);
    const std::size_t count = 1 + random.below(40);
    const std::size_t bytes = random.below(600);
    if (log == 2 && random.below(3) == 0) {
      world.cut(log, random.below(20));
    }
    for (std::size_t call = 0; call < (has_runs ? 1 : count); ++call) {
      world.append(log, bytes, round % 7 != 0, true, has_runs ? count : 1);
    }
    world.finish_step({});
    world.let_disk_work(random.below(3));
  }
  world.settle();
  world.read_all();
  std::string text = std::to_string(world.store().memory_bytes()) + " ";
  TextVisitor visitor(text);
  world.store().visit(visitor);
  for (const auto& [number, use] : world.store().segments().all()) {
    text.append(" ").append(std::to_string(use.uses)).append("/");
    text.append(std::to_string(use.live_bytes));
  }
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
  return text;
}

TEST(Store, the_journal_does_not_depend_on_where_a_run_of_entries_ends) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    EXPECT_EQ(after_entries(seed, true), after_entries(seed, false)) << "seed " << seed;
  }
}

TEST(Store, an_entry_that_nobody_waits_for_leaves_after_a_quarter_of_a_second) {
  StoreWorld world(1, settings());
  world.open();
  world.settle();
  world.append(1, 100, true, false);
  world.finish_step({});
  EXPECT_TRUE(world.disk().is_idle());
  world.finish_step(milliseconds(250));
  world.let_disk_work(1);
  EXPECT_EQ(world.durable_index(1), 1U);
}

TEST(Store, a_log_in_memory_answers_at_once_and_leaves_nothing) {
  SimDisk disk(1);
  BlockPool pool;
  Store store(pool, settings());
  start_store(store, disk, pool);
  std::vector<DiskOp> ops;
  std::vector<StoreEvent> events;
  StoreWishes wishes;
  wishes.text = "header";
  wishes.list = {OpenLog{{7}, true},
                 AppendEntry{{7}, 1, 1, 1, 0, 6, Slice::copy_of(pool, " and body"), true},
                 AppendEntry{{7}, 2, 1, 2, 0, 6, {}, true}, DropMessages{{7}, 2, 2},
                 ReadMessages{{9}, {7}, 1, 100, 1000}};
  store.perform(wishes, events);
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(std::get<EntriesDurable>(events[0]).index, 2U);
  const MessagesRead& read = std::get<MessagesRead>(events[1]);
  ASSERT_EQ(read.messages.size(), 1U);
  EXPECT_EQ(read.messages[0].bytes.view(), "header and body");
  store.finish_step({}, ops);
  EXPECT_TRUE(ops.empty());
}

TEST(Store, a_record_may_be_larger_than_a_segment) {
  StoreSettings small = settings();
  small.segment_bytes = 65536;
  small.frame_bytes = 4096;
  small.cache_bytes = 0;
  StoreWorld world(1, small);
  world.open();
  for (const std::size_t bytes : {10U, 300'000U, 10U, 70'000U, 10U}) {
    world.append(1, bytes, true, true);
  }
  world.settle();
  world.read_all();
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.last_sequence(1), 5U);
  EXPECT_EQ(world.trouble(), "");
}

TEST(Store, a_silent_store_holds_in_memory_little_of_what_is_on_the_disk) {
  StoreWorld world(1, settings());
  world.open();
  for (int count = 0; count < 20; ++count) {
    world.append(1, 50'000, true, true);
  }
  world.settle();
  EXPECT_GT(world.bytes_in_memory(), 1'000'000U) << "somebody may want to read it";
  world.finish_step(seconds(10));
  EXPECT_LT(world.bytes_in_memory(), 200'000U);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

TEST(Store, room_comes_back_when_few_of_many_messages_are_left) {
  StoreSettings small = settings();
  small.segment_bytes = 65536;
  small.frame_bytes = 16384;
  StoreWorld world(1, small);
  world.save_when_wanted();
  world.open();
  for (int round = 0; round < 100; ++round) {
    for (int count = 0; count < 100; ++count) {
      world.append(1, 100, true, true);
    }
    const std::uint64_t last = world.last_sequence(1);
    world.drop(1, last - 98, last);  // one of each hundred stays
    world.finish_step({});
    world.let_disk_work(10);
  }
  world.save(1, 0, 0);
  world.settle();
  EXPECT_LT(world.store().file_bytes(), 5U * 65536U);
  EXPECT_LT(world.disk().files().size(), 8U);
  world.read_all();
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

// The head of a frame lacked one bit, which was all that its second sector had of it, while those
// behind had arrived.
TEST(Store, sectors_that_a_power_cut_let_through_in_another_order_are_no_flipped_bit) {
  const DiskFile file{DiskFileKind::segment, 1};
  constexpr std::uint64_t frame_at = 3 * head_bytes;
  StoreWorld world(1, small_store());
  world.open();
  world.settle();
  world.fail_next_write();
  world.append(1, 5000, true, true);
  world.settle();
  ASSERT_EQ(world.disk().read(file, frame_at + kind_at, 1), "\2");
  world.disk().flip_bit(file, frame_at * 8);
  world.disk().overwrite(file, 4096, std::string(512, '\0'));
  world.crash(false, 0);
  EXPECT_EQ(world.last_sequence(1), 0U);
  EXPECT_EQ(world.trouble(), "");
}

TEST(Store, a_write_that_the_disk_lost_or_put_elsewhere_is_missed_at_the_next_start) {
  for (const auto fault : {SimDisk::WriteFault::lost, SimDisk::WriteFault::misdirected}) {
    StoreWorld world(1, settings());
    world.open();
    world.append(1, 100, true, true);
    world.settle();
    world.append(1, 100, true, true);
    world.disk().spoil_next_write(fault);
    world.settle();
    world.append(1, 100, true, true);
    world.settle();
    world.expect_damage();
    world.crash(false, 0);
    if (!world.is_refused()) {
      world.read_all();
    }
    EXPECT_TRUE(world.is_refused() || world.damaged_messages() > 0);
    EXPECT_EQ(world.trouble(), "");
  }
}

// Starts again with this bit of segment.1 turned.
void expect_unharmed(StoreWorld& world, std::uint64_t bit) {
  world.disk().flip_bit({DiskFileKind::segment, 1}, bit);
  world.expect_damage();
  world.crash(false, 0);
  ASSERT_FALSE(world.is_refused()) << "bit " << bit;
  world.read_all();
  ASSERT_EQ(world.trouble(), "") << "bit " << bit;
  ASSERT_EQ(world.damaged_messages() + world.lost_logs(), 0U) << "bit " << bit;
}

StoreSettings small_segments() {
  StoreSettings small = settings();
  small.segment_bytes = 4096;
  small.frame_bytes = 1024;
  small.cache_bytes = 0;
  return small;
}

TEST(Store, any_single_bit_of_the_journal_that_flips_is_put_right) {
  constexpr std::uint64_t bytes = 1200;  // all that is written below, and some zeros
  const DiskFile file{DiskFileKind::segment, 1};
  for (std::uint64_t bit = 0; bit < bytes * 8 && !HasFatalFailure(); ++bit) {
    StoreWorld world(1, small_segments());
    world.open();
    world.append(1, 100, true, true);
    world.settle();
    world.save(1, 3, 40);
    world.append(1, 60, true, true);
    world.append(1, 0, false, true);
    world.settle();
    const std::string before = world.disk().read(file, 0, bytes);
    ASSERT_EQ(before.substr(bytes - 100), std::string(100, '\0'));
    expect_unharmed(world, bit);
    // The head of a segment tells nothing that is not known from elsewhere: it stays as it is.
    ASSERT_TRUE(bit < head_bytes * 8 || world.disk().read(file, 0, bytes) == before) << bit;
  }
}

// Nothing behind it tells that it was ever whole: what cannot be put right passes for a torn flush.
TEST(Store, a_bit_of_a_large_last_message_that_flips_is_put_right) {
  constexpr std::uint64_t message_bytes = 100'000;
  for (std::uint64_t bit = 0; bit < message_bytes * 8 && !HasFatalFailure(); bit += 39'119) {
    StoreWorld world(1, settings());
    world.open();
    world.append(1, message_bytes, true, true);
    world.settle();
    expect_unharmed(world, bit);
    ASSERT_NE(world.message(1, 1), nullptr) << "bit " << bit;
  }
}

TEST(Store, any_single_bit_of_an_older_segment_that_flips_harms_no_message) {
  const StoreSettings small = small_segments();
  for (std::uint64_t bit = 0; bit < small.segment_bytes * 8 && !HasFatalFailure(); bit += 3) {
    StoreWorld world(1, small);
    world.open();
    for (int count = 0; count < 40; ++count) {
      world.append(1, 150, true, true);
    }
    world.save(1, 3, 40);
    world.settle();
    ASSERT_GT(world.disk().files().size(), 4U);
    expect_unharmed(world, bit);
  }
}

TEST(Store, the_lost_end_of_a_journal_that_was_never_quiet_is_missed) {
  StoreWorld world(1, settings());
  world.open();
  for (int count = 0; count < 200; ++count) {  // twenty seconds
    world.append(1, 100, true, true);
    world.finish_step(milliseconds(100));
    world.let_disk_work(10);
  }
  world.disk().truncate({DiskFileKind::segment, 1}, 2000);
  world.expect_damage();
  world.crash(false, 0);
  EXPECT_TRUE(world.is_refused());
}

TEST(Store, a_log_that_lost_an_entry_does_not_take_others_with_it) {
  StoreWorld world(1, settings());
  world.open();
  world.open();
  world.append(1, 5000, true, true);
  world.append(2, 5000, true, true);
  world.append(1, 10, true, true);
  world.settle();
  world.disk().overwrite({DiskFileKind::segment, 1}, 1000, "not what was there");
  for (int start = 0; start < 2; ++start) {
    world.expect_damage();
    world.crash(false, 0);
    ASSERT_FALSE(world.is_refused());
    EXPECT_EQ(world.logs(), std::vector<std::uint64_t>{2});
    world.read_all();
    EXPECT_EQ(world.trouble(), "");
    world.append(2, 10, true, true);
    world.settle();
  }
}

TEST(Store, a_message_of_two_bytes_is_never_taken_for_an_erased_one) {
  int alike = 0;
  std::string bytes(head_bytes, '\0');
  bytes += "ab";
  for (std::uint64_t sequence = 1; alike < 3; ++sequence) {
    Record record;
    record.size = 2;
    record.sequence = sequence;
    record.check = hash_of("ab");
    write_head(bytes.data(), record, {1, 96}, 42);
    alike += (record.hash & 0xFFFFU) == 0x6261 ? 1 : 0;  // once in 65,536 times
    RecordWalk walk(bytes, {1, 96}, 42);
    ASSERT_TRUE(walk.next());
    ASSERT_FALSE(walk.is_body_erased()) << sequence;
  }
}

TEST(Store, what_was_read_early_is_not_asked_for_again_unless_something_was_written_since) {
  const DiskFile file{DiskFileKind::segment, 1};
  DiskRequests disk;
  std::vector<DiskOp> ops;
  disk.read_early(file, 100, 10);
  disk.take(ops);
  ASSERT_EQ(ops.size(), 1U);
  const DiskDone answer{ops[0].ticket, DiskStatus::done, {}, nullptr};
  EXPECT_TRUE(disk.keeps_early(answer));
  EXPECT_FALSE(disk.take_due().has_value());
  EXPECT_EQ(disk.read(file, 100, 10), answer.ticket);
  EXPECT_EQ(disk.take_due().value_or(DiskDone{}).ticket, answer.ticket);
  EXPECT_FALSE(disk.keeps_early(answer));

  ops.clear();
  disk.read_early(file, 100, 10);
  disk.forget_early();
  disk.read(file, 100, 10);
  disk.take(ops);
  ASSERT_EQ(ops.size(), 2U);
  EXPECT_TRUE(disk.keeps_early({ops[0].ticket, DiskStatus::done, {}, nullptr}));
  EXPECT_FALSE(disk.keeps_early({ops[1].ticket, DiskStatus::done, {}, nullptr}));
}

std::uint64_t bytes_read_by_a_start(SimDisk& disk, const StoreSettings& settings) {
  BlockPool pool;
  Store store(pool, settings);
  std::uint64_t bytes = 0;
  start_store(store, disk, pool, [&bytes](const DiskOp& op) {
    bytes += op.action == DiskAction::read && op.file.kind == DiskFileKind::segment ? op.size : 0;
  });
  return bytes;
}

TEST(Store, entries_that_a_checkpoint_covers_are_read_once_by_a_start) {
  StoreSettings small = settings();
  small.segment_bytes = 65536;
  std::uint64_t bytes[2] = {0, 0};
  for (const bool is_saved : {false, true}) {
    StoreWorld world(1, small);
    world.open();
    for (int count = 0; count < 150; ++count) {
      world.append(1, 250, true, true);
      world.settle();
    }
    if (is_saved) {
      world.save(1, 1, 10);
    }
    world.append(1, 250, true, true);
    world.settle();
    bytes[is_saved ? 1 : 0] = bytes_read_by_a_start(world.disk(), small);
    world.crash(false, 0);
    world.read_all();
    EXPECT_EQ(world.trouble(), "");
  }
  EXPECT_LT(bytes[1] + 30'000, bytes[0]);
}

TEST(Store, who_only_reads_finds_what_lies_around_a_place_that_nobody_can_tell) {
  StoreSettings reading = settings();
  for (const bool passes_over : {false, true}) {
    reading.passes_over_damage = passes_over;
    StoreWorld world(1, reading);
    for (std::uint64_t log = 1; log <= 3; ++log) {
      world.open();
    }
    for (int frame = 0; frame < 2; ++frame) {
      for (std::uint64_t log = 1; log <= 3; ++log) {
        world.append(log, 1000, true, true);
      }
      world.settle();
    }
    const std::string second = *world.message(2, 1);
    const DiskFile segment = {DiskFileKind::segment, 1};
    const std::string bytes = world.disk().read(segment, 0, world.disk().size_of(segment));
    const std::size_t head = bytes.find(second) - head_bytes;
    world.disk().overwrite(segment, head, std::string(500, '!'));
    world.expect_damage();
    world.crash(false, 0);
    EXPECT_EQ(world.is_refused(), !passes_over);
    if (passes_over) {
      EXPECT_EQ(world.logs(), (std::vector<std::uint64_t>{1, 3}));
      EXPECT_NE(world.message(3, 1), nullptr);  // behind the damage, in the same frame
    }
    EXPECT_EQ(world.trouble(), "");
  }
}

TEST(Store, on_a_full_disk_dropping_messages_makes_room) {
  StoreSettings small = settings();
  small.segment_bytes = 65536;
  small.frame_bytes = 16384;
  StoreWorld world(1, small);
  world.save_when_wanted();
  world.disk().set_room(10 * 65536);
  world.open();
  const std::size_t space_changed = 6;
  while (world.count(space_changed) == 0) {
    world.append(1, 1000, true, true);
    world.finish_step({});
    world.let_disk_work(1);
  }
  world.drop(1, 1, world.last_sequence(1));
  world.settle();
  EXPECT_FALSE(world.is_full());
  world.append(1, 1000, true, true);
  world.settle();
  EXPECT_EQ(world.durable_index(1), world.last_sequence(1));
  EXPECT_EQ(world.trouble(), "");
}

TEST(Store, after_a_failed_sync_nothing_becomes_durable_any_more) {
  StoreWorld world(1, settings());
  world.open();
  world.append(1, 100, true, true);
  world.settle();
  world.expect_damage();
  world.disk().fail_next(DiskAction::write, DiskStatus::failed);
  world.append(1, 100, true, true);
  world.finish_step({});
  world.let_disk_work(1);
  EXPECT_TRUE(world.is_refused());
  world.append(1, 100, true, true);
  world.settle();
  EXPECT_EQ(world.durable_index(1), 1U);
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

// Linux keeps in memory what it could not write, and calls it clean: the next process reads it, and
// no sync brings it to the disk.
TEST(Store, what_a_start_finds_stays_though_its_sync_had_failed) {
  StoreWorld world(1, settings());
  world.open();
  world.append(1, 100, true, true);
  world.settle();
  world.fail_next_write();
  world.append(1, 10'000, true, true);
  world.settle();
  EXPECT_TRUE(world.is_refused());
  world.crash(false, 0);
  EXPECT_EQ(world.durable_index(1), 2U);
  world.append(1, 100, true, true);
  world.settle();
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.durable_index(1), 3U);
  EXPECT_EQ(world.trouble(), "");
}

}  // namespace
}  // namespace rubus::test
