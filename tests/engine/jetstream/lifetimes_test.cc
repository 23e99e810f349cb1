// Goal: messages and message ids live as long as configured, whatever the wall clock does, and a
// restart changes nothing. Method: one shard with a simulated disk and a clock that the test sets.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"

namespace rubus::test {
namespace {

constexpr Duration year = seconds(std::int64_t{365} * 86'400);

class Lifetimes : public ::testing::Test {
 public:
  std::string put(const std::string& subject, const std::string& header) const {
    const std::string block = "NATS/1.0\r\n" + header + "\r\n\r\n";
    const std::string size = std::to_string(block.size());
    const int client = stage->shard.connect(R"({"verbose":false,"headers":true})");
    std::string answer = stage->shard.send(
        client, "SUB r 1\r\nHPUB " + subject + " r " + size + " " + size + "\r\n" + block + "\r\n");
    stage->shard.hang_up(client);
    return answer;
  }
  int state(const std::string& key) const {
    const std::string info = stage->answer("$JS.API.STREAM.INFO.S", "");
    const std::size_t at = info.find('"' + key + "\":");
    return at == std::string::npos ? -1 : std::stoi(info.substr(at + key.size() + 3));
  }
  void restart(const Options& options = StreamsStage::default_options()) {
    const std::shared_ptr<SimDisk> disk = stage->shard.disk();
    disk->kill_process();
    stage.reset();
    stage = std::make_unique<StreamsStage>(options, disk);
  }
  void add_memory_consumer() const {
    stage->ask("$JS.API.CONSUMER.CREATE.S.M",
               R"({"stream_name":"S","config":{"durable_name":"M","ack_policy":"explicit",)"
               R"("mem_storage":true}})");
  }
  // Publishes long ids until one is refused, and returns how many were stored.
  int fill_with_ids(const std::string& subject) {
    int stored = 0;
    while (stored < 1000 &&
           !has(put(subject, "Nats-Msg-Id: " + std::to_string(++ids) + std::string(60'000, 'i')),
                "NATS/1.0 429")) {
      ++stored;
    }
    return stored;
  }

  std::unique_ptr<StreamsStage> stage = std::make_unique<StreamsStage>();
  int ids = 100'000;
};

TEST_F(Lifetimes, a_promoted_mirror_writes_no_marker_for_a_copied_one) {
  const std::string features = R"(,"allow_msg_ttl":true,"allow_rollup_hdrs":true)";
  const std::string markers = features + R"(,"subject_delete_marker_ttl":5000000000)";
  stage->add_stream("O", markers);
  stage->ask("$JS.API.STREAM.CREATE.S", R"({"name":"S","mirror":{"name":"O"})" + features + "}");
  put("O.key", "Nats-TTL: 5");
  for (int second = 0; second < 7; ++second) {
    stage->shard.advance(seconds(1));
  }
  ASSERT_EQ(state("last_seq"), 2);
  const std::string promoted =
      stage->answer("$JS.API.STREAM.UPDATE.S", R"({"name":"S","subjects":["S.>"])" + markers + "}");
  ASSERT_FALSE(has(promoted, "err_code")) << promoted;
  stage->shard.advance(seconds(4));
  EXPECT_EQ(state("messages"), 0);
  EXPECT_EQ(state("last_seq"), 2);
}

TEST_F(Lifetimes, max_age_holds_before_and_after_a_clock_correction) {
  stage->add_stream("S", R"(,"max_age":10000000000)");
  stage->shard.set_clock_error(year);
  stage->ask("S.future", "x");
  restart();
  stage->shard.advance(seconds(4));
  stage->ask("S.now", "x");
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.MSG.GET.S", R"({"seq":2})"), R"("time":"2023-)"));
  stage->shard.advance(seconds(5));
  EXPECT_EQ(state("messages"), 2);
  stage->shard.advance(seconds(2));
  EXPECT_EQ(state("first_seq"), 2);
  stage->shard.advance(seconds(4));
  EXPECT_EQ(state("messages"), 0);
  restart();
  EXPECT_EQ(state("last_seq"), 2);
}

TEST_F(Lifetimes, a_boot_in_the_past_does_not_age_stored_messages) {
  stage->add_stream("S", R"(,"max_age":3600000000000)");
  stage->ask("S.right", "x");
  stage->shard.set_clock_error(year * -1);
  stage->ask("S.past", "x");
  stage->shard.set_clock_error({});
  stage->ask("S.right", "x");
  stage->shard.advance(seconds(5));
  EXPECT_EQ(state("first_seq"), 1);
}

TEST_F(Lifetimes, messages_of_a_stale_boot_outlive_the_jump_of_the_clock) {
  stage->shard.set_clock_error(year * -1);
  stage->add_stream("S", R"(,"max_age":20000000000,"allow_msg_ttl":true)");
  stage->ask("S.stale", "x");
  put("S.stale", "Nats-TTL: 10");
  stage->shard.advance(seconds(2));
  stage->shard.set_clock_error({});
  put("S.right", "Nats-TTL: 2");
  stage->shard.advance(seconds(1));
  EXPECT_EQ(state("messages"), 3);
  stage->shard.advance(seconds(2));
  EXPECT_EQ(state("messages"), 2);
  stage->shard.advance(seconds(6));
  EXPECT_EQ(state("messages"), 1);
  stage->shard.advance(seconds(10));
  EXPECT_EQ(state("messages"), 0);
}

TEST_F(Lifetimes, a_logged_lag_keeps_stale_messages_but_delays_no_later_lock) {
  stage->shard.set_clock_error(year * -1);
  stage->add_stream("S", R"(,"allow_msg_ttl":true)");
  put("S.stale", "Nats-TTL: 720h");
  stage->shard.set_clock_error(seconds(-7));  // a restart returns to the first time
  stage->shard.advance(seconds(1));
  put("S.lock", "Nats-TTL: 10");
  stage->shard.advance(seconds(6));
  restart();
  EXPECT_EQ(state("messages"), 2);
  stage->shard.advance(seconds(5));
  EXPECT_EQ(state("messages"), 1);
}

TEST_F(Lifetimes, the_lags_of_two_boots_do_not_add_up) {
  constexpr Duration hour = seconds(3600);
  stage->shard.set_clock_error(hour * -5);
  stage->add_stream("S", R"(,"max_age":14400000000000)");
  stage->ask("S.stale", "x");
  stage->shard.set_clock_error(hour * -2);
  stage->shard.advance(seconds(1));
  restart();
  EXPECT_EQ(state("messages"), 1);
  stage->shard.set_clock_error(hour * 3);
  stage->shard.advance(seconds(1));
  EXPECT_EQ(state("messages"), 0);
}

TEST_F(Lifetimes, the_duplicate_window_outlives_the_jump_of_the_clock_and_a_restart) {
  stage->shard.set_clock_error(year * -1);
  stage->add_stream("S", R"(,"duplicate_window":20000000000)");
  put("S.a", "Nats-Msg-Id: a");
  stage->shard.advance(seconds(10));
  stage->shard.set_clock_error({});
  put("S.b", "Nats-Msg-Id: b");
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), "duplicate"));
  restart();
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), "duplicate"));
  stage->shard.advance(seconds(21));
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), R"("seq":3})"));
}

TEST_F(Lifetimes, an_id_that_followed_a_wrong_jump_is_forgotten_after_the_correction) {
  stage->add_stream("S", R"(,"duplicate_window":2000000000)");
  put("S.a", "Nats-Msg-Id: a");
  stage->shard.set_clock_error(year);
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), "duplicate"));
  stage->shard.set_clock_error({});
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), "duplicate"));
  stage->shard.advance(seconds(3));
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), R"("seq":2})"));
}

TEST_F(Lifetimes, schedules_wait_during_a_stale_boot_and_run_once_when_the_clock_is_set) {
  stage->add_stream("S", R"(,"allow_msg_schedules":true)");
  put("S.every", "Nats-Schedule: @every 20s\r\nNats-Schedule-Target: S.tick");
  put("S.later", "Nats-Schedule: @at 2030-01-01T00:00:00Z\r\nNats-Schedule-Target: S.tick");
  restart();
  stage->shard.set_clock_error(year * -1);
  stage->shard.advance(seconds(130));
  EXPECT_EQ(state("last_seq"), 2);
  stage->shard.set_clock_error({});
  state("last_seq");
  stage->shard.advance(seconds(1));
  EXPECT_EQ(state("last_seq"), 3);
  stage->shard.advance(seconds(20));
  EXPECT_EQ(state("last_seq"), 4);
}

TEST_F(Lifetimes, a_start_time_before_a_stale_boot_includes_the_messages_of_that_boot) {
  stage->add_stream("S");
  stage->ask("S.a", "before");
  restart();
  stage->shard.set_clock_error(year * -1);
  stage->ask("S.a", "stale");
  stage->shard.set_clock_error({});
  stage->ask("S.a", "after");
  EXPECT_TRUE(has(stage->answer("$JS.API.CONSUMER.CREATE.S.C",
                                R"({"stream_name":"S","config":{"durable_name":"C",)"
                                R"("deliver_policy":"by_start_time","ack_policy":"none",)"
                                R"("opt_start_time":"2023-06-01T00:00:00Z"}})"),
                  R"("num_pending":3)"));
}

TEST_F(Lifetimes, ttls_and_the_duplicate_window_hold_across_a_clock_correction) {
  stage->add_stream("S", R"(,"allow_msg_ttl":true,"duplicate_window":2000000000)");
  stage->shard.set_clock_error(year);
  put("S.a", "Nats-TTL: 5\r\nNats-Msg-Id: a");
  put("S.b", "Nats-TTL: never");
  stage->shard.set_clock_error({});
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), "duplicate"));
  put("S.c", "Nats-TTL: 2");
  stage->shard.advance(seconds(3));
  EXPECT_EQ(state("messages"), 2);
  stage->shard.advance(seconds(3));
  EXPECT_EQ(state("messages"), 1);
  EXPECT_TRUE(has(put("S.a", "Nats-Msg-Id: a"), R"("seq":4})"));
}

TEST_F(Lifetimes, lookups_by_time_miss_nothing_when_timestamps_decrease) {
  stage->add_stream("S", R"(,"allow_direct":true)");
  stage->ask("S.a", "first");
  stage->shard.set_clock_error(year);
  stage->ask("S.a", "future");
  stage->shard.set_clock_error({});
  stage->ask("S.b", "third");
  restart();
  EXPECT_TRUE(
      has(stage->answer("$JS.API.STREAM.MSG.GET.S", R"({"start_time":"2024-01-01T00:00:00Z"})"),
          R"("seq":2,)"));
  const std::string last = stage->ask(
      "$JS.API.DIRECT.GET.S", R"({"multi_last":["S.*"],"up_to_time":"2024-01-01T00:00:00Z"})");
  EXPECT_TRUE(has(last, "first") && has(last, "third") && !has(last, "future")) << last;
}

TEST_F(Lifetimes, a_stream_stops_at_an_entry_of_a_later_release_and_keeps_its_data) {
  stage->add_stream("S");
  stage->shard.set_clock_error(year);
  stage->ask("S.a", "x");
  stage->shard.set_clock_error({});
  stage->ask("S.a", "x");
  Options older = StreamsStage::default_options();
  older.jetstream.max_feature_level = 0;
  restart(older);
  EXPECT_TRUE(has(stage->document("/healthz", ""), "entry 3 cannot be read"));
  restart();
  EXPECT_EQ(state("messages"), 2);
}

TEST_F(Lifetimes, messages_removed_with_a_memory_consumer_stay_removed) {
  stage->add_stream("S");
  add_memory_consumer();
  stage->ask("$JS.API.STREAM.UPDATE.S",
             R"({"name":"S","subjects":["S.>"],"retention":"interest"})");
  for (int round = 0; round < 2; ++round) {
    stage->ask("S.a", "x");
    EXPECT_EQ(state("messages"), 1);
    stage->ask("$JS.API.CONSUMER.DELETE.S.M", "");
    restart();
    EXPECT_EQ(state("messages"), 0);
    add_memory_consumer();
  }
}

TEST_F(Lifetimes, a_restart_ends_a_memory_consumer_and_keeps_its_messages) {
  stage->add_stream("S", R"(,"retention":"interest")");
  for (int round = 1; round <= 3; ++round) {
    add_memory_consumer();
    stage->ask("S.a", "x");
    restart();
    EXPECT_EQ(state("messages"), round);
    EXPECT_EQ(state("consumer_count"), 0);
  }
}

TEST_F(Lifetimes, ids_share_one_quota_and_return_it_after_the_window) {
  Options small = StreamsStage::default_options();
  small.memory_budget = 16U << 20U;
  restart(small);
  stage->add_stream("S", R"(,"max_msgs":1,"duplicate_window":5000000000)");
  stage->add_stream("T", R"(,"max_msgs":1,"duplicate_window":5000000000)");
  const int capacity = fill_with_ids("S.a");
  EXPECT_GT(capacity, 20);
  EXPECT_LT(capacity, 100);
  EXPECT_EQ(fill_with_ids("T.a"), 1);  // every stream has a small quota of its own
  stage->shard.advance(seconds(5));
  EXPECT_GE(fill_with_ids("S.a"), capacity - 1);
  stage->shard.advance(seconds(7));
  EXPECT_EQ(fill_with_ids("T.a"), capacity);  // the idle stream has released its ids
}

}  // namespace
}  // namespace rubus::test
