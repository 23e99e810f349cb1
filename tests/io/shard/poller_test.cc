// Goal: a wait ends for every event and deadline, and for nothing else.
#include "io/shard/poller.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>

#include "io/process/clock_source.h"

namespace rubus::io {
namespace {

class PollerTest : public ::testing::Test {
 protected:
  PollerTest() { EXPECT_FALSE(poller_.wait(Instant())); }

  bool wait_long() { return poller_.wait(now_monotonic() + seconds(10)); }

  boost::asio::io_context context_{BOOST_ASIO_CONCURRENCY_HINT_UNSAFE};
  Poller& poller_ = Poller::of(context_);
  int calls_ = 0;
};

TEST_F(PollerTest, an_idle_wait_lasts_until_its_deadline) {
  for (const Duration length : {microseconds(300), microseconds(5500)}) {
    const Instant deadline = now_monotonic() + length;
    EXPECT_FALSE(poller_.wait(deadline));
    EXPECT_GE(now_monotonic(), deadline);
  }
}

TEST_F(PollerTest, signals_before_a_wait_cause_one_wake_up) {
  Wakeup wakeup(context_, [this] { ++calls_; });
  for (int round = 1; round <= 3; ++round) {
    wakeup.signal();
    wakeup.signal();
    EXPECT_TRUE(wait_long());
    EXPECT_FALSE(poller_.wait(Instant()));
    EXPECT_EQ(calls_, round);
  }
}

TEST_F(PollerTest, an_asio_timer_ends_a_wait) {
  boost::asio::steady_timer timer(context_, std::chrono::milliseconds(1));
  timer.async_wait([this](const boost::system::error_code&) { ++calls_; });
  EXPECT_TRUE(wait_long());
  EXPECT_EQ(calls_, 1);
}

TEST_F(PollerTest, handlers_that_found_no_room_run_in_the_next_wait) {
  for (int i = 0; i < 3; ++i) {
    boost::asio::post(context_, [this] { ++calls_; });
  }
  poller_.expect_handlers();
  EXPECT_TRUE(poller_.wait(Instant(), [this] { return calls_ == 0; }));
  EXPECT_EQ(calls_, 1);
  EXPECT_TRUE(wait_long());
  EXPECT_EQ(calls_, 3);
}

}  // namespace
}  // namespace rubus::io
