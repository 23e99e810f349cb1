// Goal: what is left of old segments lies together and takes less room, and is found, erased and
// missed like any other message.
#include <gtest/gtest.h>

#include "storage/journal/compression.h"
#include "storage/journal/message_pack.h"
#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

struct FoundPack {
  Place place;
  std::uint32_t size = 0;
  std::string text;  // expanded; empty: it was erased
};

std::vector<FoundPack> packs_on(const SimDisk& disk) {
  std::vector<FoundPack> packs;
  for (const DiskFile file : disk.files()) {
    if (file.kind != DiskFileKind::segment) {
      continue;
    }
    const std::string bytes = disk.read(file, head_bytes, disk.size_of(file));
    RecordWalk walk(bytes, {file.number, head_bytes}, small_store().identity);
    while (walk.next()) {
      if (walk.record().kind == RecordKind::pack) {
        BlockPool pool;
        packs.push_back(
            {walk.place(), walk.record().size, std::string(expand(walk.body(), pool).view())});
      }
    }
  }
  return packs;
}

bool is_packed(const SimDisk& disk, const std::string& text) {
  const std::vector<FoundPack> packs = packs_on(disk);
  return std::any_of(packs.begin(), packs.end(), [&text](const FoundPack& pack) {
    return pack.text.find(text) != std::string::npos;
  });
}

// Of each ten messages of two logs that take turns one stays.
void fill_and_thin_out(StoreWorld& world, std::uint32_t rounds) {
  world.save_when_wanted();
  world.open();
  world.open();
  for (std::uint32_t round = 0; round < rounds; ++round) {
    for (int count = 0; count < 10; ++count) {
      world.append(round % 2 + 1, 200, true, true);
    }
    const std::uint64_t last = world.last_sequence(round % 2 + 1);
    world.drop(round % 2 + 1, last - 8, last);
    world.finish_step({});
    world.let_disk_work(4);
  }
  for (const std::uint64_t log : world.logs()) {
    world.save(log, 0, 0);
  }
  world.settle();
}

TEST(Pack, holds_what_is_left_of_old_segments_in_less_room) {
  StoreWorld world(1, small_store());
  fill_and_thin_out(world, 400);
  std::size_t packed = 0;
  std::size_t expanded = 0;
  for (const FoundPack& pack : packs_on(world.disk())) {
    packed += pack.size;
    expanded += pack.text.size();
  }
  EXPECT_GT(expanded, 20'000U);
  EXPECT_LT(packed, expanded * 3 / 4);
  for (int start = 0; start < 3; ++start) {
    world.read_all();
    EXPECT_EQ(world.damaged_messages(), 0U);
    world.crash(true, 0);
  }
  EXPECT_EQ(world.trouble(), "");
}

TEST(Pack, an_erased_message_leaves_it_and_the_others_stay) {
  StoreWorld world(1, small_store());
  fill_and_thin_out(world, 300);
  const Text gone = world.message(1, 11);
  const Text other = world.message(1, 21);
  ASSERT_TRUE(is_packed(world.disk(), *gone));
  ASSERT_TRUE(is_packed(world.disk(), *other));
  world.erase(1, 11);
  world.settle();
  EXPECT_FALSE(is_packed(world.disk(), *gone));
  EXPECT_FALSE(world.is_on_disk(*gone));
  for (int start = 0; start < 2; ++start) {
    world.read_all();
    EXPECT_EQ(world.damaged_messages(), 0U);
    world.crash(true, 0);
  }
  EXPECT_EQ(world.trouble(), "");
}

TEST(Pack, one_whose_erasure_was_interrupted_is_erased_after_the_start) {
  for (std::size_t operations = 0; operations < 14; ++operations) {
    StoreWorld world(operations, small_store());
    fill_and_thin_out(world, 300);
    const Text gone = world.message(1, 11);
    world.erase(1, 11);
    world.finish_step(seconds(1));
    world.finish_step({});
    world.finish_step(milliseconds(100));
    world.let_disk_work(operations);
    world.crash(true, 0);
    world.settle();
    world.read_all();
    EXPECT_NE(is_packed(world.disk(), *gone), world.message(1, 11) == nullptr) << operations;
    EXPECT_EQ(world.damaged_messages(), 0U) << operations;
    EXPECT_EQ(world.trouble(), "") << operations;
  }
}

TEST(Pack, each_message_of_a_damaged_one_is_missed) {
  StoreWorld world(1, small_store());
  fill_and_thin_out(world, 300);
  world.crash(true, 0);  // so that nothing is in memory
  const std::vector<FoundPack> packs = packs_on(world.disk());
  ASSERT_FALSE(packs.empty());
  world.expect_damage();
  for (const FoundPack& pack : packs) {
    const Place body = pack.place + head_bytes;
    world.disk().overwrite({DiskFileKind::segment, body.segment}, body.offset + 20, "nonsense");
  }
  world.read_all();
  EXPECT_GT(world.damaged_messages(), 1U);
  EXPECT_EQ(world.trouble(), "");
}

TEST(Pack, a_log_that_is_to_be_compressed_is_written_once_more_and_takes_less_room) {
  std::uint64_t bytes[2] = {};
  for (const bool is_compressed : {false, true}) {
    StoreWorld world(1, small_store());
    world.save_when_wanted();
    world.open();
    for (int count = 0; count < 3000; ++count) {
      if (count == 1500) {
        world.compress(is_compressed);  // what is there already, too
      }
      world.append(1, count % 500 == 0 ? 30'000 : 200, true, true);
      if (count % 10 == 0) {
        world.finish_step({});
        world.let_disk_work(4);
      }
    }
    world.save(1, 0, 0);
    world.settle();
    bytes[is_compressed ? 1 : 0] = world.store().file_bytes();
    for (int start = 0; start < 2; ++start) {
      const std::uint64_t segment = world.disk().files().back().number;
      world.read_all();
      world.crash(true, 0);
      world.append(1, 10, true, true);
      world.save(1, 0, 0);
      world.settle();
      EXPECT_LE(world.disk().files().back().number, segment + 1) << "it is compressed again";
    }
    EXPECT_EQ(world.trouble(), "");
  }
  EXPECT_LT(bytes[1], bytes[0] * 2 / 3);
}

// ---- packs that were packed again ---------------------------------------------------------------

// Some messages of log 1, and the rest of the segment is for another log, which can be dropped.
void fill_segment(StoreWorld& world, int messages, std::uint64_t filler) {
  const std::uint32_t segment = world.newest_segment();
  for (; messages > 0; --messages) {
    world.append(1, 150, true, true);
  }
  while (world.newest_segment() == segment) {
    world.append(filler, 1000, true, true);
    world.finish_step({});
    world.let_disk_work(10);
  }
  world.settle();
  world.save(1, 0, 0);
  world.save(filler, 0, 0);
  world.settle();
}

void clean_segment_of(StoreWorld& world, std::uint64_t filler) {
  world.drop(filler, 1, world.last_sequence(filler));
  world.save(filler, 0, 0);
  world.settle();
}

TEST(Pack, one_that_counts_no_more_hides_none_behind_it) {
  StoreWorld world(1, small_store());
  for (int log = 0; log < 7; ++log) {
    world.open();
  }
  world.settle();
  for (const std::uint64_t filler : {2U, 3U, 4U, 5U}) {
    fill_segment(world, 10, filler);
  }
  clean_segment_of(world, 3);
  clean_segment_of(world, 5);
  fill_segment(world, 0, 6);
  clean_segment_of(world, 2);
  clean_segment_of(world, 4);
  world.drop(1, 21, 30);
  world.save(1, 0, 0);
  world.settle();
  clean_segment_of(world, 6);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

TEST(Pack, a_message_from_another_node_that_went_hides_none_behind_it) {
  StoreWorld world(1, small_store());
  world.open_shared();
  for (int log = 0; log < 6; ++log) {
    world.open();
  }
  world.settle();
  fill_segment(world, 10, 2);
  fill_segment(world, 10, 3);
  clean_segment_of(world, 2);
  world.adopt(1, 15, 150);
  world.settle();
  world.drop(1, 15, 15);
  world.save(1, 0, 0);
  world.settle();
  clean_segment_of(world, 3);
  world.read_all();
  EXPECT_EQ(world.trouble(), "");
}

// Two in one pack cannot be put right: then nothing of it is overwritten, or written anew.
TEST(Pack, an_erasure_harms_no_neighbour_of_a_wrong_bit) {
  for (const std::uint64_t bits : {1U, 2U}) {
    StoreWorld world(1, small_store());
    fill_and_thin_out(world, 300);
    world.crash(true, 0);
    std::size_t packs = 0;
    for (const FoundPack& pack : packs_on(world.disk())) {
      const Place body = pack.place + head_bytes;
      for (std::uint64_t bit = 0; bit < bits; ++bit) {
        world.disk().flip_bit({DiskFileKind::segment, body.segment},
                              (std::uint64_t{body.offset} + pack.size / 2) * 8 + bit);
      }
      ++packs;
    }
    EXPECT_GT(packs, 0U);
    if (bits > 1) {
      world.expect_damage();
    }
    world.erase(1, 11);
    world.settle();
    world.read_all();
    EXPECT_EQ(world.damaged_messages() > 0, bits > 1);
    EXPECT_EQ(world.trouble(), "");
  }
}

TEST(Pack, starts_alone_move_nothing) {
  StoreWorld world(1, small_store());
  fill_and_thin_out(world, 3000);
  const std::uint32_t segment = world.newest_segment();
  for (int start = 0; start < 8; ++start) {
    world.crash(true, 0);
    world.settle();
    world.append(1, 10, true, true);
    world.save(1, 0, 0);
    world.settle();
  }
  EXPECT_LE(world.newest_segment(), segment + 1);
  EXPECT_EQ(world.trouble(), "");
}

TEST(Pack, a_walk_ends_where_a_pack_makes_no_sense) {
  PackDraft draft(5);
  draft.add(5, "five");
  draft.add(9, "");
  PackWalk whole(draft.text(), 5, 9);
  ASSERT_TRUE(whole.next());
  EXPECT_EQ(whole.sequence(), 5U);
  EXPECT_EQ(whole.body(), "five");
  ASSERT_TRUE(whole.next());
  EXPECT_EQ(whole.sequence(), 9U);
  EXPECT_FALSE(whole.next());
  PackWalk too_far(draft.text(), 5, 8);
  ASSERT_TRUE(too_far.next());
  EXPECT_FALSE(too_far.next());
  PackWalk cut_off(std::string_view(draft.text()).substr(0, 4), 5, 9);
  EXPECT_FALSE(cut_off.next());
}

}  // namespace
}  // namespace rubus::test
