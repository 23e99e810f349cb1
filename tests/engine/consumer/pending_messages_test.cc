// The search for timeouts in a table that is too large for one step.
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

}  // namespace
}  // namespace rubus
