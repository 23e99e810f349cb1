// Goal: the memory of a stream's index, and the pages that a start or a search reads, do not grow
// with its messages. Method: a table that is saved and evicted as a store would have it; the
// allocator's bytes and the pages read are counted.
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>

#include "engine/stream/match_count.h"
#include "tests/engine/stream/saved_index.h"

namespace rubus::test {
namespace {

constexpr WallTime first_reading_at{1'800'000'000'000'000'000};

// 100 sensors in turn, and an alarm every 50,000 readings.
void add_readings(PagedTable& paged, std::uint32_t count) {
  for (std::uint32_t at = 0; at < count; ++at) {
    paged.table.push(at % 50'000 == 0 ? "alarm" : "s." + std::to_string(at % 100), 150 + at % 20,
                     first_reading_at + microseconds(at));
    if (at % 16'384 == 16'383) {
      paged.checkpoint();
    }
  }
  paged.checkpoint();
}

std::size_t heap_bytes() { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; }

class LargeIndex : public testing::Test {
 protected:
  static constexpr std::uint32_t readings = 200'000;  // 196 pages

  LargeIndex() { add_readings(paged, readings); }

  SavedIndex saved;
  PagedTable paged{saved};
};

TEST_F(LargeIndex, a_start_reads_only_the_pages_of_rare_subjects_and_keeps_little) {
  const std::size_t before = heap_bytes();
  PagedTable again(saved);
  ASSERT_TRUE(again.restore(paged.table.end()));
  again.cache.trim(0);
  EXPECT_EQ(saved.pages_read, 4U);
  EXPECT_EQ(again.table.messages(), readings);
  EXPECT_EQ(again.table.subjects().find("s.7")->messages, readings / 100);
  EXPECT_EQ(again.table.subjects().find("alarm")->last, 150'001U);
  EXPECT_LE(heap_bytes() - before, readings / 4);
  EXPECT_LE(again.table.memory_bytes(), readings / 4);
}

TEST_F(LargeIndex, the_summaries_of_pages_without_removals_share_a_part) {
  const auto summary_parts = [this] {
    return std::ranges::count_if(saved.parts, [](const auto& part) {
      return index_keys::is_summary_block(part.first) ||
             (part.first < index_keys::second_generation && part.first % 2 == 1);
    });
  };
  EXPECT_EQ(summary_parts(), 1);
  EXPECT_LE(saved.parts[index_keys::first_summary_block].size(), 196U * 12);
  for (std::uint64_t sequence = 1; sequence <= 1030; ++sequence) {
    ASSERT_TRUE(paged.finish([&] { return paged.table.remove(sequence); }).has_value());
  }
  add_readings(paged, 70'000);
  EXPECT_EQ(summary_parts(), 3);

  PagedTable again(saved);
  ASSERT_TRUE(again.restore(paged.table.end()));
  EXPECT_EQ(again.table.first(), 1031U);
  EXPECT_EQ(again.table.messages(), readings + 70'000 - 1030);
  EXPECT_EQ(again.table.time_bound(10'241), first_reading_at + microseconds(10'240));
  EXPECT_EQ(again.table.size_bound(10'241), 169U);

  saved.parts.erase(index_keys::rows(10'241));
  EXPECT_FALSE(PagedTable(saved).restore(paged.table.end()));
}

TEST(MessageTable, the_size_bound_of_a_page_on_disk_is_at_least_each_size) {
  for (const std::uint32_t size : {1U, 32'767U, 32'768U, 32'769U, 65'536U, 65'537U, 1U << 30U}) {
    SavedIndex saved;
    PagedTable paged(saved);
    paged.table.push("a", size - 1, first_reading_at);
    paged.table.push("a", size, first_reading_at);
    paged.checkpoint();
    EXPECT_GE(paged.table.size_bound(1), size);
    EXPECT_LT(paged.table.size_bound(1), size + 32'768);
  }
}

TEST_F(LargeIndex, a_search_for_a_rare_subject_reads_only_its_pages) {
  const StreamSubject& alarm = *paged.table.subjects().find("alarm");
  for (const std::uint64_t expected : {50'001U, 100'001U, 150'001U}) {
    EXPECT_EQ(paged.search(alarm,
                           [&](std::uint64_t bound) {
                             return paged.table.next_of(alarm, std::max(bound, expected - 49'999));
                           }),
              expected);
  }
  EXPECT_EQ(saved.pages_read, 2U);
}

TEST_F(LargeIndex, a_lookup_by_time_reads_one_page) {
  const WallTime time = first_reading_at + microseconds(123'456);
  EXPECT_EQ(paged.finish([&] { return paged.table.first_since(time); }), 123'457U);
  EXPECT_EQ(saved.pages_read, 1U);
}

TEST_F(LargeIndex, a_count_reads_the_shorter_side_of_its_start) {
  const MessageFilter filter(paged.table, {"s.7"});
  for (const std::uint64_t start : {1U, 5'001U, readings - 4'999}) {
    MatchCount counting;
    std::uint64_t count = counting.begin(filter, start);
    ASSERT_TRUE(paged.finish([&] { return counting.advance(filter, count); }));
    EXPECT_EQ(count, (readings + 1 - start) / 100);
  }
  EXPECT_LE(saved.pages_read, 12U);
}

TEST(MessageTable, a_lasting_key_among_replaced_values_costs_little_more_than_its_name) {
  constexpr std::uint64_t keys = 200;
  SavedIndex saved;
  PagedTable paged(saved);
  for (std::uint64_t key = 0; key < keys; ++key) {
    paged.table.push("lasting." + std::to_string(1000 + key), 40, first_reading_at);
    for (int update = 0; update < 1000; ++update) {
      const StreamSubject& busy = paged.table.push("busy", 40, first_reading_at, true);
      ASSERT_TRUE(busy.messages == 1 || paged.table.remove(busy.not_before).has_value());
    }
    if (key % 16 == 15 || key == keys - 1) {
      saved.save(paged.index);
    }
  }
  EXPECT_EQ(paged.table.messages(), keys + 1);
  EXPECT_LE(paged.table.page_count(), 3U);
  EXPECT_LE(paged.table.memory_bytes(), keys * 128);
}

TEST(MessageTable, a_checkpoint_for_older_releases_names_every_subject_in_its_pages) {
  SavedIndex saved;
  PagedTable paged(saved);
  for (std::uint32_t at = 0; at < 3000; ++at) {
    paged.table.push("sensor", 100, WallTime{1000 + at});
  }
  saved.save(paged.index, false);
  ASSERT_EQ(saved.parts.size(), 6U);
  for (const std::uint64_t first : {1U, 1025U, 2049U}) {
    EXPECT_TRUE(saved.parts[index_keys::rows(first)].ends_with("sensor"));
  }
}

}  // namespace
}  // namespace rubus::test
