// Goal: the space of a purged stream returns without a read of its messages, although another
// stream has a few in each of its segments.
#include <gtest/gtest.h>

#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

class PurgedNeighbour : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr std::uint64_t sensor = 1;
  static constexpr std::uint64_t bulk = 2;
  static constexpr std::uint64_t bulk_messages = 400;
  static constexpr std::uint64_t bulk_message_bytes = 16'000;

  static StoreSettings settings(std::size_t cache_bytes = 0) {
    StoreSettings large = small_store();
    large.segment_bytes = 1U << 20U;
    large.frame_bytes = 1U << 18U;
    large.cache_bytes = cache_bytes;
    large.append_only = GetParam();
    large.compaction_work = 100;  // so a plan takes several slices
    return large;
  }

  explicit PurgedNeighbour(std::size_t cache_bytes = 0) : world_(1, settings(cache_bytes)) {
    world_.save_when_wanted();
    world_.open();
    world_.open();
    for (std::uint64_t count = 0; count < bulk_messages; ++count) {
      world_.append(bulk, bulk_message_bytes, true, true);
      if (count % 10 == 0) {
        world_.append(sensor, 100, true, true);
        world_.settle();
      }
    }
    world_.settle();
  }

  // Returns the bytes that the store reads meanwhile.
  std::uint64_t purge() {
    std::uint64_t bytes = 0;
    world_.listener = [&](const std::string& line) {
      reads_ += line.starts_with("    read ") ? 1U : 0U;
      bytes += line.starts_with("    read ") ? std::stoull(line.substr(line.rfind(' '))) : 0;
    };
    world_.drop(bulk, 1, world_.last_sequence(bulk));
    world_.save(bulk, 0, 0);
    world_.save(sensor, 0, 0);
    world_.settle();
    world_.listener = nullptr;
    return bytes;
  }

  bool has_first_segment() { return world_.disk().size_of({DiskFileKind::segment, 1}) > 0; }

  void expect_all_readings() {
    world_.crash(true, 0);
    world_.read_all();
    EXPECT_EQ(world_.trouble(), "");
  }

  StoreWorld world_;
  std::uint64_t reads_ = 0;
};

TEST_P(PurgedNeighbour, is_not_read) {
  EXPECT_LT(purge(), bulk_messages * bulk_message_bytes / 20);
  EXPECT_FALSE(has_first_segment());
  expect_all_readings();
}

TEST_P(PurgedNeighbour, is_read_where_a_live_record_has_a_flipped_bit) {
  const DiskFile file{DiskFileKind::segment, 1};
  const std::size_t at =
      world_.disk().read(file, 0, world_.disk().size_of(file)).find(*world_.message(sensor, 3));
  ASSERT_NE(at, std::string::npos);
  world_.disk().flip_bit(file, (at + 50) * 8);
  EXPECT_GT(purge(), settings().segment_bytes / 2);
  EXPECT_FALSE(has_first_segment());
  expect_all_readings();
}

class RecentNeighbour : public PurgedNeighbour {
 protected:
  RecentNeighbour() : PurgedNeighbour(1U << 16U) {}
};

// Only the first segment has more than scattered messages: the first reading precedes the bulk.
TEST_P(RecentNeighbour, costs_no_read_per_segment) {
  purge();
  EXPECT_LE(reads_, 2);
  EXPECT_FALSE(has_first_segment());
  expect_all_readings();
}

class NeighbourBeyondTheCache : public PurgedNeighbour {
 protected:
  NeighbourBeyondTheCache() : PurgedNeighbour(4096) {}
};

TEST_P(NeighbourBeyondTheCache, has_its_older_messages_read) {
  purge();
  EXPECT_GT(reads_, bulk_messages / 20);
  expect_all_readings();
}

INSTANTIATE_TEST_SUITE_P(AppendOnly, RecentNeighbour, ::testing::Values(true));
INSTANTIATE_TEST_SUITE_P(AppendOnly, NeighbourBeyondTheCache, ::testing::Values(true));
INSTANTIATE_TEST_SUITE_P(JournalModes, PurgedNeighbour, ::testing::Bool());

}  // namespace
}  // namespace rubus::test
