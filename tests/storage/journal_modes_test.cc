// The append-only journal, and page-aligned flushes of the in-place journal.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/journal/zero_reads.h"
#include "storage/space/erasure_pacer.h"
#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

constexpr DiskFile first_segment{DiskFileKind::segment, 1};

StoreSettings append_only() {
  StoreSettings settings = small_store();
  settings.segment_bytes = std::uint32_t{1} << 20U;
  settings.append_only = true;
  return settings;
}

// Each message gets a flush of its own.
void publish(StoreWorld& world, int messages) {
  for (; messages > 0; --messages) {
    world.append(1, 128, true, true);
    world.finish_step(milliseconds(10));
    for (int left = 1000; left > 0 && world.durable_index(1) < world.last_index(1); --left) {
      world.let_disk_work(1);
    }
  }
}

void expect_after_restart(StoreWorld& world, std::uint64_t messages) {
  world.crash(true, 0);
  ASSERT_FALSE(world.is_refused());
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
  EXPECT_EQ(world.last_sequence(1), messages);
  EXPECT_EQ(world.damaged_messages(), 0U);
}

TEST(AppendOnly, a_file_takes_64_flushes_and_its_footer) {
  StoreWorld world(1, append_only());
  world.open();
  publish(world, 300);
  EXPECT_EQ(world.newest_segment(), 5U);
  EXPECT_EQ(world.disk().longest_chunk_list(), 65U);
  expect_after_restart(world, 300);
}

TEST(AppendOnly, the_number_of_files_stays_bounded_under_constant_traffic) {
  StoreSettings settings = append_only();
  settings.segment_bytes = StoreSettings().segment_bytes;
  settings.frame_bytes = StoreSettings().frame_bytes;
  StoreWorld world(1, settings);
  world.save_when_wanted();
  world.open();
  for (int round = 0; round < 400; ++round) {
    publish(world, 64);
    ASSERT_LT(world.disk().files().size(), 200U) << round;
  }
  expect_after_restart(world, 25'600);
}

TEST(AppendOnly, the_in_place_journal_loses_data_on_the_same_disk) {
  StoreWorld world(1, small_store());
  world.disk().set_chunked(true);
  world.open();
  publish(world, 50);
  ASSERT_EQ(world.trouble(), "");
  world.crash(false, 0);
  EXPECT_TRUE(world.is_refused());
}

TEST(AppendOnly, a_torn_flush_is_truncated_and_the_journal_continues_in_a_new_file) {
  StoreWorld world(1, append_only());
  world.open();
  publish(world, 3);
  const std::uint64_t size = world.disk().size_of(first_segment);
  world.disk().overwrite(first_segment, size, "half a frame");
  world.crash(false, 0);
  EXPECT_EQ(world.disk().size_of(first_segment), size);
  publish(world, 1);
  EXPECT_EQ(world.newest_segment(), 2U);
  expect_after_restart(world, 4);
}

TEST(AppendOnly, what_a_failed_sync_left_in_the_page_cache_is_discarded) {
  StoreWorld world(1, append_only());
  world.open();
  publish(world, 1);
  world.fail_next_write();
  publish(world, 1);
  world.crash(false, 0);
  EXPECT_EQ(world.last_sequence(1), 1U);
  publish(world, 1);
  expect_after_restart(world, 2);
}

TEST(AppendOnly, a_missing_segment_that_no_superblock_lists_yet_is_noticed) {
  StoreWorld world(1, append_only());
  world.open();
  publish(world, 200);
  world.disk().lose_file({DiskFileKind::segment, 2});
  world.expect_damage();
  world.crash(false, 0);
  EXPECT_TRUE(world.is_refused());
}

StoreSettings waiting_for_holes() {
  StoreSettings settings = append_only();
  settings.waits_for_holes = true;
  return settings;
}

void expect_a_refusal_without_changes(StoreWorld& world) {
  const std::uint64_t size = world.disk().size_of(first_segment);
  world.expect_damage();
  world.crash(false, 0);
  EXPECT_TRUE(world.is_refused());
  EXPECT_EQ(world.disk().size_of(first_segment), size);
}

void for_superblocks(StoreWorld& world, const auto& change) {
  for (const DiskFile file : world.disk().files()) {
    if (file.kind == DiskFileKind::superblock) {
      change(file);
    }
  }
}

// Leaves them as an earlier release writes them.
void remove_superblock_extensions(StoreWorld& world) {
  for_superblocks(world, [&disk = world.disk()](DiskFile file) {
    const std::string bytes = disk.read(file, 0, disk.size_of(file));
    Record head;
    ASSERT_TRUE(read_head(bytes.data(), head, {}, 0));
    disk.overwrite(file, head_bytes + head.size, std::string(head_bytes, '\0'));
  });
}

TEST(Holes, zeros_at_the_end_count_even_if_the_superblocks_are_those_of_an_earlier_release) {
  StoreWorld world(1, waiting_for_holes());
  world.open();
  publish(world, 3);
  world.disk().overwrite(first_segment, world.disk().size_of(first_segment), std::string(96, '\0'));
  remove_superblock_extensions(world);
  expect_a_refusal_without_changes(world);
}

TEST(Holes, a_damaged_record_that_ends_with_a_zero_counts_only_before_further_zeros) {
  const Place place{1, 4096};
  const std::string damaged("body\0", 5);
  Record record{.kind = RecordKind::part, .size = 5, .check = 1};
  std::string bytes(head_bytes, '\0');
  write_head(bytes.data(), record, place, 7);
  bytes += damaged;
  const auto counts_before = [&](std::size_t zeros, std::string_view rest) {
    return has_hole(bytes + std::string(zeros, '\0') + std::string(rest), place, 7, bytes.size());
  };
  EXPECT_FALSE(counts_before(0, "next"));
  EXPECT_FALSE(counts_before(hole_bytes_min - 2, "next"));
  EXPECT_TRUE(counts_before(hole_bytes_min - 1, "next"));
  EXPECT_TRUE(counts_before(0, ""));
}

// A network volume can keep each flush in a chunk of its own.
TEST(Holes, one_small_flush_of_zeros_between_others_makes_a_reader_wait) {
  StoreWorld world(1, append_only());
  world.open();
  std::vector<std::uint32_t> ends;
  for (int flush = 0; flush < 3; ++flush) {
    world.append(1, 20, true, true);
    world.settle();
    ends.push_back(static_cast<std::uint32_t>(world.disk().size_of(first_segment)));
  }
  std::string bytes = world.disk().read(first_segment, 0, ends[2]);
  Record header;
  ASSERT_TRUE(read_head(bytes.data(), header, {1, 0}, 0));
  const auto must_wait = [&] {
    return ZeroReads().may_be_temporary(std::string_view(bytes).substr(head_bytes), {1, head_bytes},
                                        header.log, Instant());
  };
  EXPECT_FALSE(must_wait());
  ASSERT_LT(ends[1] - ends[0], 512U);
  bytes.replace(ends[0], ends[1] - ends[0], ends[1] - ends[0], '\0');
  EXPECT_TRUE(must_wait());
}

TEST(Holes, superblocks_count_that_are_zeros_or_empty) {
  for (const bool are_empty : {false, true}) {
    StoreWorld world(1, waiting_for_holes());
    world.open();
    publish(world, 3);
    for_superblocks(world, [are_empty, &disk = world.disk()](DiskFile file) {
      are_empty ? disk.truncate(file, 0)
                : disk.overwrite(file, 0, std::string(disk.size_of(file), '\0'));
    });
    expect_a_refusal_without_changes(world);
  }
}

TEST(Holes, preallocated_segments_do_not_count_after_any_change_of_mode) {
  for (const bool is_earlier_release : {false, true}) {
    StoreWorld world(1, waiting_for_holes());
    world.open();
    for (std::uint64_t round = 1; round <= 6; ++round) {
      publish(world, 1);
      world.settle();
      if (is_earlier_release) {
        remove_superblock_extensions(world);
      }
      world.switch_mode();
      world.crash(false, 0);
      expect_after_restart(world, round);
    }
  }
}

TEST(AppendOnly, a_flipped_bit_is_corrected_in_reads_and_then_by_compaction) {
  StoreWorld world(1, append_only());
  world.save_when_wanted();
  world.open();
  world.append(1, 40'000, true, true);  // too large for a reader to correct by itself
  world.settle();
  const std::string text = *world.message(1, 1);
  world.disk().flip_bit(first_segment, 8000);
  world.expect_damage();
  expect_after_restart(world, 1);
  EXPECT_FALSE(world.is_on_disk(text));
  publish(world, 1);
  world.settle();
  EXPECT_EQ(world.disk().size_of(first_segment), 0U);
  expect_after_restart(world, 2);
}

TEST(AppendOnly, an_erased_message_goes_with_its_file_whenever_the_power_fails) {
  for (std::size_t operations = 0; operations < 20; ++operations) {
    StoreWorld world(operations, append_only());
    world.save_when_wanted();
    world.open();
    world.open();
    world.append(2, 9000, true, true);  // needs a checkpoint, too
    publish(world, 10);
    const std::string text = *world.message(1, 5);
    world.erase(1, 5);
    world.save(1, 0, 0);
    publish(world, 1);
    for (std::size_t left = operations; left > 0; --left) {
      world.finish_step(seconds(1));
      world.let_disk_work(1);
    }
    world.crash(true, 0);
    world.save(2, 0, 0);  // the model forgets in a crash that this log has changed
    world.save(1, 0, 0);
    world.settle();
    EXPECT_FALSE(world.is_on_disk(text)) << operations;
    expect_after_restart(world, 11);
  }
}

TEST(AppendOnly, an_erasure_asks_for_the_checkpoints_that_it_needs) {
  StoreWorld world(1, append_only());
  world.save_when_wanted();
  world.open();
  world.open();
  publish(world, 70);
  const std::string text = *world.message(1, 68);
  world.erase(1, 68);
  world.finish_step(seconds(1));
  world.finish_step({});
  world.append(2, 9000, true, true);  // after the first round of checkpoints
  world.settle();
  EXPECT_FALSE(world.is_on_disk(text));
  expect_after_restart(world, 70);
}

// A worker deletes each job. Some arrive while compaction copies another log, and share its files.
TEST(AppendOnly, steady_erasures_do_not_copy_other_data_without_end) {
  constexpr std::uint64_t jobs = 300;
  constexpr std::uint64_t other_bytes = 4'000'000;
  StoreWorld world(1, append_only());
  world.save_when_wanted();
  world.open();
  world.open();
  std::vector<std::string> texts;
  const std::uint64_t before = world.disk().written_bytes();
  for (std::uint64_t job = 1; job <= jobs; ++job) {
    if (job <= 20) {
      world.append(2, other_bytes / 400, true, true, 20);
    }
    publish(world, 1);
    texts.push_back(*world.message(1, job));
    world.erase(1, job);
    world.save(1, 0, 0);
    for (int left = 10; left > 0; --left) {
      world.finish_step(milliseconds(10));
      world.let_disk_work(1);
    }
  }
  // The first write, the free rewrite, what the jobs and their 33 s have earned, and two segments.
  EXPECT_LT(world.disk().written_bytes() - before,
            2 * other_bytes + jobs * ErasurePacer::bytes_per_erasure +
                33 * ErasurePacer::bytes_per_second + 2 * append_only().segment_bytes);
  world.settle();
  for (const std::string& text : texts) {
    ASSERT_FALSE(world.is_on_disk(text));
  }
  world.crash(true, 0);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

TEST(AppendOnly, a_store_changes_its_mode_at_any_start) {
  StoreWorld world(1, small_store());
  world.open();
  for (std::uint64_t round = 1; round <= 4; ++round) {
    publish(world, 70);
    world.switch_mode();
    expect_after_restart(world, round * 70);
  }
}

TEST(InPlace, a_missing_segment_that_no_superblock_lists_yet_is_noticed) {
  StoreWorld world(1, small_store());
  world.open();
  publish(world, 1);
  const DiskFile written{DiskFileKind::superblock, 1};
  const std::string early = world.disk().read(written, 0, world.disk().size_of(written));
  publish(world, static_cast<int>(3 * small_store().segment_bytes / 128));
  world.disk().overwrite({DiskFileKind::superblock, 0}, 0, early);
  world.disk().overwrite(written, 0, early);
  world.disk().lose_file({DiskFileKind::segment, 2});
  world.expect_damage();
  world.crash(false, 0);
  EXPECT_TRUE(world.is_refused());
}

TEST(AlignedFlushes, a_flush_that_destroys_its_page_loses_nothing_acknowledged) {
  constexpr std::uint64_t page = SimDisk::page_bytes;
  StoreSettings settings = small_store();
  settings.flush_alignment = page;
  for (const char filler : {'\0', '\xFF'}) {
    for (const std::size_t bytes : {10U, 3900U, 3970U, 3995U, 5000U}) {  // around the end of a page
      StoreWorld world(1, settings);
      world.open();
      publish(world, 3);
      world.append(1, bytes, true, true);
      world.settle();
      const std::size_t end =
          world.disk().read(first_segment, 0, settings.segment_bytes).find_last_not_of('\0') + 1;
      world.disk().overwrite(first_segment, end / page * page, std::string(page, filler));
      expect_after_restart(world, 4);
    }
  }
}

}  // namespace
}  // namespace rubus::test
