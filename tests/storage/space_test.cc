#include <gtest/gtest.h>

#include "storage/ledger/message_index.h"
#include "storage/space/capacity_estimate.h"
#include "storage/space/compaction_policy.h"
#include "storage/space/write_throttle.h"

namespace rubus {
namespace {

TEST(CapacityEstimate, follows_other_programs_on_a_local_disk) {
  CapacityEstimate capacity({});
  for (const std::uint64_t free_bytes : {900U, 200U, 5000U}) {
    capacity.begin_measurement({}, 100);
    capacity.end_measurement(free_bytes);
    EXPECT_EQ(capacity.bytes(), 100 + free_bytes);
  }
}

TEST(CapacityEstimate, does_not_grow_with_the_store_while_answers_are_stale) {
  CapacityEstimate capacity(seconds(30));
  for (std::uint32_t second = 0; second < 100; ++second) {
    capacity.begin_measurement(Instant() + seconds(second), second);
    capacity.end_measurement(1000 - second / 25 * 25);
    EXPECT_EQ(capacity.bytes(), 1000U);
  }
}

// Whether a segment is compacted that was full of one run of messages, some now deleted.
bool is_compacted(std::uint64_t messages, std::uint64_t deleted, const SpacePressure& pressure) {
  constexpr std::uint32_t bytes = 65536;
  const StoreSettings settings;
  SegmentTable segments;
  MessageIndex index;
  segments.add_file(1, bytes);
  index.add({1, messages, {1, 0}, bytes, bytes}, messages, {}, segments);
  index.release(1, deleted, segments);
  CompactionPolicy policy(settings, segments);
  policy.note_change(2);
  return policy.choose(2, pressure) == 1;
}

TEST(CompactionPolicy, takes_fuller_segments_as_the_disk_fills) {
  EXPECT_TRUE(is_compacted(10, 6, {}));
  EXPECT_FALSE(is_compacted(10, 4, {}));
  EXPECT_TRUE(is_compacted(10, 4, {4}));
  EXPECT_FALSE(is_compacted(10, 0, {SpacePressure::highest}));
}

TEST(CompactionPolicy, packs_small_messages_only_under_pressure) {
  EXPECT_FALSE(is_compacted(1000, 0, {}));
  EXPECT_TRUE(is_compacted(1000, 0, {4}));
}

TEST(CompactionPolicy, suspects_that_a_deleted_message_was_large) {
  EXPECT_FALSE(is_compacted(37, 0, {SpacePressure::highest}));
  EXPECT_TRUE(is_compacted(37, 1, {SpacePressure::highest}));
}

TEST(CompactionPolicy, starts_no_copy_that_does_not_fit) {
  EXPECT_FALSE(is_compacted(10, 6, {SpacePressure::highest, 20'000, true}));
  EXPECT_TRUE(is_compacted(10, 6, {SpacePressure::highest, 40'000, true}));
}

TEST(CompactionPolicy, frees_space_between_rewrites_and_first_under_pressure) {
  constexpr std::uint64_t bytes = std::uint64_t{1} << 20U;
  const StoreSettings settings;
  SegmentTable segments;
  segments.add_file(1, bytes);
  segments.use(1, 1, bytes);
  segments.at(1).must_compact = true;
  segments.add_file(2, bytes);
  segments.use(2, 1, 100);
  CompactionPolicy policy(settings, segments);
  policy.note_change(3);
  policy.advance({}, 0);
  EXPECT_EQ(policy.choose(3, {4}), 2U);
  EXPECT_EQ(policy.choose(3, {}), 1U);
  EXPECT_EQ(policy.choose(3, {}), 1U);
  EXPECT_EQ(policy.choose(3, {}), 2U);
  EXPECT_EQ(policy.wake_at(), Instant() + seconds(4));
  EXPECT_FALSE(policy.advance(Instant() + seconds(3), 3));
  EXPECT_TRUE(policy.advance(Instant() + seconds(3), 4));
  EXPECT_EQ(policy.choose(3, {}), 1U);
}

TEST(CompactionPolicy, forgets_the_rewrites_of_deleted_data) {
  const StoreSettings settings;
  const std::uint64_t bytes = settings.segment_bytes;
  SegmentTable segments;
  for (std::uint32_t segment = 1; segment <= 20; ++segment) {
    segments.add_file(segment, bytes);
    segments.use(segment, 1, bytes);
  }
  segments.at(1).must_compact = true;
  CompactionPolicy policy(settings, segments);
  while (policy.choose(2, {}) == 1) {
  }
  for (std::uint32_t segment = 2; segment <= 20; ++segment) {
    segments.release(segment, 1, bytes);
  }
  policy.advance({}, 0);
  const auto one_segment = static_cast<std::int64_t>(bytes / ErasurePacer::bytes_per_second);
  EXPECT_EQ(policy.wake_at(), Instant() + seconds(one_segment));
}

TEST(WriteThrottle, delays_entries_in_order_and_lets_votes_pass) {
  WriteThrottle throttle;
  std::vector<StoreEvent> events = {EntriesDurable{{1}, 1}, VoteDurable{}};
  throttle.hold(events, 0, {}, seconds(1));
  events.emplace_back(EntriesDurable{{1}, 2});
  throttle.hold(events, 1, {}, {});
  EXPECT_EQ(events.size(), 1U);
  EXPECT_EQ(throttle.wake_at(), Instant() + seconds(1));
  throttle.release(events);
  ASSERT_EQ(events.size(), 3U);
  EXPECT_EQ(std::get<EntriesDurable>(events[2]).index, 2U);
}

}  // namespace
}  // namespace rubus
