// The search for timeouts, and the order of redeliveries.
#include "engine/consumer/pending_messages.h"

#include <gtest/gtest.h>

namespace rubus {
namespace {

TEST(PendingMessages, misses_no_timer_that_starts_during_a_scan) {
  constexpr std::uint64_t count = 10'000;
  ConsumerConfig config;
  config.ack_wait = seconds(1);
  PendingMessages pending(config);
  for (std::uint64_t sequence = 1; sequence <= count; ++sequence) {
    pending.put({sequence, sequence, 1}, {});
  }
  const Instant first = pending.next_due();
  pending.collect_due(first);
  const std::size_t queued = pending.queued();
  EXPECT_LT(queued, count);
  pending.collect_due(first);
  EXPECT_EQ(pending.queued(), queued);  // one slice per step

  pending.put({1, 1, 2}, {first, {}});
  while (pending.next_due() < first + milliseconds(1)) {
    pending.collect_due(pending.next_due());
  }
  EXPECT_EQ(pending.queued(), count - 1);
  EXPECT_EQ(pending.next_due(), first + config.ack_wait);
}

TEST(PendingMessages, redelivers_in_the_order_of_due_times) {
  const auto at = [](std::int64_t second) {
    return EventTime{Instant() + seconds(second), WallTime() + seconds(second)};
  };
  ConsumerConfig config;
  config.ack_wait = seconds(5);
  PendingMessages pending(config);
  pending.put({1, 1, 1, {}, seconds(8)}, at(1));
  pending.put({2, 2, 1}, at(2));
  pending.put({3, 3, 1, {}, seconds(0)}, at(3));
  pending.collect_due(at(10).now);
  config.ack_wait = seconds(60);  // changes nothing for what is queued
  pending.on_configured();
  for (const std::uint64_t sequence : {3U, 2U, 1U}) {
    EXPECT_TRUE(pending.is_queued(sequence));
    EXPECT_EQ(pending.next_redelivery(at(10).now).value_or(NextMessage()).sequence, sequence);
    pending.erase(sequence);
  }
  EXPECT_EQ(pending.queued(), 0U);
}

}  // namespace
}  // namespace rubus
