#include "engine/consumer/key_order.h"

#include <gtest/gtest.h>

namespace rubus {
namespace {

// A stream at its limit removes messages all the time. A consumer that took those for work to come
// would never look past them.
TEST(KeyOrders, removals_of_undelivered_messages_promise_no_work) {
  KeyOrder order(0, 1);
  order.add_pending(1, order.key_of("a"));
  order.add_pending(2, order.key_of("b"));
  order.add_waiting(3, "a", {3, 0});
  order.on_finished(3);
  order.on_removed_unread("c");
  EXPECT_EQ(order.ended_deliveries(), 0U);
  EXPECT_FALSE(order.is_finishing(order.key_of("a")));

  for (const std::uint64_t sequence : {1U, 2U}) {
    order.on_finished(sequence);
    order.seal(7);
  }
  EXPECT_EQ(order.ended_deliveries(), 2U);
  EXPECT_TRUE(order.is_finishing(order.key_of("a")));

  order.release_oldest();
  EXPECT_EQ(order.ended_deliveries(), 0U);
  EXPECT_TRUE(order.is_unused(order.key_of("a")));
}

}  // namespace
}  // namespace rubus
