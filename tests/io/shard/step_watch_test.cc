// Step times under a scripted clock: the histogram, the log line and the size of batches.
#include "io/shard/step_watch.h"

#include <gtest/gtest.h>

#include "engine/seam/batch_limit.h"

namespace rubus::io {
namespace {

class StepWatchTest : public ::testing::Test {
 protected:
  std::optional<LogLine> step(Duration cpu, Duration elapsed, std::span<const Input> inputs = {}) {
    watch_.begin({now_, {}, inputs});
    cpu_ = cpu_ + cpu;
    now_ = now_ + elapsed;
    return watch_.end(now_, output_);
  }
  bool warns(std::int64_t cpu_ms) {
    const std::optional<LogLine> line = step(milliseconds(cpu_ms), milliseconds(cpu_ms));
    return line.has_value() && line->level == LogLevel::warning;
  }
  bool has_metric(const std::string& sample) const {
    const std::array<const StepTimes*, 1> shards = {&watch_.times()};
    return StepTimes::metrics_text(shards, "a\"b").find("\nrubus_shard_step_seconds_" + sample) !=
           std::string::npos;
  }

  Instant now_;
  Duration cpu_;
  int clock_reads_ = 0;
  Output output_;
  StepWatch watch_{[this] {
    ++clock_reads_;
    return cpu_;
  }};
};

TEST_F(StepWatchTest, ordinary_steps_rarely_read_the_cpu_clock) {
  for (int count = 0; count < 1000; ++count) {
    EXPECT_FALSE(step(nanoseconds(10'000), nanoseconds(10'000)).has_value());
  }
  EXPECT_LE(clock_reads_, 40);
}

TEST_F(StepWatchTest, a_throttled_step_counts_with_its_cpu_time) {
  EXPECT_FALSE(step(milliseconds(2), milliseconds(82)).has_value());
  step(seconds(2), seconds(10));
  EXPECT_TRUE(has_metric("bucket{le=\"0.001\",server_id=\"a\\\"b\",shard=\"0\"} 0\n"));
  EXPECT_TRUE(has_metric("bucket{le=\"0.002\",server_id=\"a\\\"b\",shard=\"0\"} 1\n"));
  EXPECT_TRUE(has_metric("bucket{le=\"1\",server_id=\"a\\\"b\",shard=\"0\"} 1\n"));
  EXPECT_TRUE(has_metric("bucket{le=\"+Inf\",server_id=\"a\\\"b\",shard=\"0\"} 2\n"));
  EXPECT_TRUE(has_metric("sum{server_id=\"a\\\"b\",shard=\"0\"} 2.002\n"));
  EXPECT_TRUE(has_metric("count{server_id=\"a\\\"b\",shard=\"0\"} 2\n"));
}

TEST_F(StepWatchTest, a_long_step_is_logged_with_its_escaped_cause) {
  BlockPool pool;
  const std::array<Input, 2> inputs = {BytesReceived{{}, Slice::copy_of(pool, "hello")},
                                       DiskDone()};
  output_.activities = "request a\n[ERR] b";
  EXPECT_EQ(step(milliseconds(30), milliseconds(150), inputs).value_or(LogLine()).text,
            "Long step: 30 ms of CPU in 150 ms; inputs: socket reads 1, disk results 1, bytes 5; "
            "connections written: 0; work: \"request a\\n[ERR] b\"");
}

TEST_F(StepWatchTest, warnings_are_rare_but_never_hide_a_much_longer_step) {
  EXPECT_FALSE(warns(19));
  EXPECT_TRUE(warns(20));
  EXPECT_FALSE(warns(39));
  EXPECT_TRUE(warns(40));
  EXPECT_FALSE(warns(25));
  now_ = now_ + seconds(5);
  const LogLine line = step(milliseconds(20), milliseconds(20)).value_or(LogLine());
  EXPECT_TRUE(line.text.ends_with("long steps since the last warning: 1")) << line.text;
}

TEST_F(StepWatchTest, shorter_steps_appear_only_in_the_debug_log) {
  EXPECT_FALSE(step(milliseconds(5), milliseconds(5)).has_value());
  watch_.set_debug(true);
  EXPECT_EQ(step(milliseconds(5), milliseconds(5)).value_or(LogLine()).level, LogLevel::debug);
}

TEST(BatchLimit, follows_the_cost_of_the_bytes) {
  BatchLimit limit;
  const auto flood = [&limit](std::int64_t ns_per_byte) {
    for (int step = 0; step < 8; ++step) {
      limit.on_step({}, limit.bytes(),
                    nanoseconds(static_cast<std::int64_t>(limit.bytes()) * ns_per_byte));
    }
    return limit.bytes();
  };
  EXPECT_EQ(flood(1), BatchLimit::bytes_max);
  EXPECT_EQ(flood(50), 32U << 10U);
  EXPECT_EQ(flood(1000), BatchLimit::bytes_min);
  EXPECT_EQ(flood(1), BatchLimit::bytes_max);
  limit.on_step(Instant() + seconds(1), 10, {});
  EXPECT_EQ(limit.bytes(), BatchLimit::bytes_usual) << "the next flood may be a costly one";
}

}  // namespace
}  // namespace rubus::io
