// Goal: counters, schedules, transforms, republish and async acks, also across restarts.
// Method: one shard with a simulated disk and virtual time, which starts at 2023-11-14T22:13:21Z.
#include <gtest/gtest.h>

#include <string>

#include "engine/schedule/time_zone.h"
#include "engine/text/decimal.h"
#include "engine/text/go_text.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

class StreamFeatures : public testing::Test {
 protected:
  std::string put(const std::string& subject, const std::string& headers,
                  const std::string& payload = {}) {
    const std::string block = "NATS/1.0\r\n" + headers + "\r\n\r\n";
    return stage->send("HPUB " + subject + " inbox.a " + std::to_string(block.size()) + " " +
                       std::to_string(block.size() + payload.size()) + "\r\n" + block + payload +
                       "\r\n");
  }
  void add_schedules(const std::string& more = {}) {
    stage->add_stream(
        "S", R"(,"allow_msg_schedules":true,"republish":{"src":"S.t","dest":"inbox.t"})" + more);
  }
  void schedule(const std::string& subject, const std::string& pattern) {
    ASSERT_FALSE(has(put(subject, "Nats-Schedule-Target: S.t\r\nNats-Schedule: " + pattern, "job"),
                     "error"));
  }
  std::size_t produced_in(Duration length) { return count_of(stage.wait(length), "Scheduler:"); }
  // Restarts on a system whose only zone has this offset, and loads it when the leader asks.
  void restart_with_zone(std::int64_t offset) {
    stage.restart();
    EXPECT_EQ(produced_in(milliseconds(50)), 0U);
    ASSERT_EQ(stage->shard.jobs().size(), 1U);
    const Job job = stage->shard.jobs().front();
    EXPECT_EQ(job.secret, "A/B");
    stage->shard.step({JobDone{job.ticket, true, TimeZone{{{0, offset}}}.encode()}});
  }
  std::string info() { return stage->ask("$JS.API.STREAM.INFO.S", ""); }

  RestartableStage stage;
};

TEST_F(StreamFeatures, a_raised_ttl_evicts_nothing_from_a_stream_that_discards_new_messages) {
  const std::string batch =
      "Nats-Batch-Id: b\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1\r\n";
  for (const std::string& headers : {std::string("Nats-TTL: 60"), batch + "Nats-TTL: 60"}) {
    // Both messages fit as they are sent, to the byte.
    stage->add_stream("S", R"(,"discard":"new","allow_atomic":true,"allow_rollup_hdrs":true,)"
                           R"("subject_delete_marker_ttl":86400000000000,"max_bytes":)" +
                               std::to_string(36 + 51 + headers.size()));
    stage->ask("S.a", "old");
    EXPECT_TRUE(has(put("S.b", headers), "maximum bytes exceeded"));
    EXPECT_TRUE(has(info(), R"("messages":1,"bytes":36,"first_seq":1,)"));
    stage->ask("$JS.API.STREAM.DELETE.S", "");
  }
}

TEST_F(StreamFeatures, a_marker_ttl_may_have_a_fraction_of_a_second) {
  stage->add_stream("S", R"(,"subject_delete_marker_ttl":2500000000)");
  put("S.a", "Nats-TTL: 1");
  stage.wait(milliseconds(1500));
  EXPECT_TRUE(has(info(), R"("last_seq":1,)"));
  stage.wait(seconds(1));
  EXPECT_TRUE(has(info(), R"("first_seq":2,)"));
  stage.wait(seconds(3));
  EXPECT_TRUE(has(info(), R"("messages":0,)"));
}

TEST_F(StreamFeatures, a_counter_continues_from_the_last_message_that_remains) {
  stage->add_stream("S", R"(,"allow_msg_counter":true)");
  put("S.a", "Nats-Incr: 5");
  stage.checkpoint();
  stage.restart();
  EXPECT_TRUE(has(put("S.a", "Nats-Incr: -7"), R"("val":"-2")"));
  stage.restart();
  EXPECT_TRUE(has(put("S.a", "Nats-Incr: 1"), R"("val":"-1")"));
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":3})");
  put("S.a", "Nats-Incr: 10");
  EXPECT_TRUE(has(stage.wait(milliseconds(20)), R"("val":"8")"));
  stage->ask("$JS.API.STREAM.PURGE.S", "");
  EXPECT_TRUE(has(put("S.a", "Nats-Incr: 1"), R"("val":"1")"));
}

TEST_F(StreamFeatures, a_counter_adds_a_batch_in_full_and_a_duplicate_once) {
  stage->add_stream("S", R"(,"allow_msg_counter":true,"allow_atomic":true)");
  put("S.a", "Nats-Incr: 1\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 1");
  put("S.a", "Nats-Incr: 2\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1");
  put("S.a", "Nats-Incr: 4\r\nNats-Msg-Id: x");
  put("S.a", "Nats-Incr: 4\r\nNats-Msg-Id: x");
  EXPECT_TRUE(has(put("S.a", "Nats-Incr: 0"), R"("val":"7")"));
}

TEST_F(StreamFeatures, delayed_messages_are_produced_once_and_on_time) {
  add_schedules();
  for (int number = 0; number < 300; ++number) {
    schedule("S." + std::to_string(number), "@at 2023-11-14T22:13:31Z");
  }
  stage.checkpoint();
  stage.restart();
  EXPECT_EQ(produced_in(milliseconds(8900)), 0U);
  EXPECT_EQ(produced_in(milliseconds(200)), 300U);
  stage.restart();
  EXPECT_EQ(produced_in(seconds(20)), 0U);
  EXPECT_TRUE(has(info(), R"("messages":300,)"));
}

TEST_F(StreamFeatures, a_repeating_schedule_samples_its_source_until_it_is_cancelled) {
  add_schedules();
  schedule("S.s", "@every 10s\r\nNats-Schedule-Source: S.sensor");
  EXPECT_TRUE(has(stage.wait(seconds(11)), "job"));
  stage->ask("S.sensor", "reading");
  stage.restart();
  EXPECT_EQ(produced_in(seconds(7)), 0U);
  EXPECT_TRUE(has(stage.wait(seconds(2)), "reading"));
  put("S.other", "Nats-Scheduler: S.s\r\nNats-Schedule-Next: purge");
  EXPECT_EQ(produced_in(seconds(30)), 0U);
}

// The clock starts at 22:13:20 UTC.
TEST_F(StreamFeatures, the_time_zone_rules_of_the_leader_decide_and_the_log_needs_none) {
  const std::string daily = "0 15 23 * * *\r\nNats-Schedule-Time-Zone: A/B";
  add_schedules();
  EXPECT_TRUE(has(put("S.s", "Nats-Schedule-Target: S.t\r\nNats-Schedule: " + daily), "10223"));
  stage.options.jetstream.time_zones = " A/B ";
  stage.restart();
  schedule("S.s", daily);
  restart_with_zone(0);
  EXPECT_EQ(produced_in(seconds(30)), 0U);

  stage.options.jetstream.time_zones = {};
  stage.restart();
  EXPECT_EQ(produced_in(seconds(20)), 0U);

  stage.options.jetstream.time_zones = " A/B ";
  restart_with_zone(3600);
  EXPECT_EQ(produced_in(seconds(40)), 0U);
  EXPECT_TRUE(has(stage.wait(seconds(10)), "Nats-Schedule-Next: 2023-11-15T22:15:00Z"));

  stage.options.jetstream.time_zones = {};
  stage.restart();
  EXPECT_EQ(produced_in(seconds(60)), 0U);
  EXPECT_TRUE(has(info(), R"("messages":2,)"));
}

TEST_F(StreamFeatures, a_cancellation_in_a_batch_sees_the_earlier_messages_of_the_batch) {
  add_schedules(R"(,"allow_atomic":true)");
  const auto cancel_after = [this](const std::string& subject, const std::string& headers) {
    put(subject, headers + "\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 1");
    return put("S.other",
               "Nats-Scheduler: S.s\r\nNats-Schedule-Next: purge\r\n"
               "Nats-Batch-Id: b\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1");
  };
  schedule("S.s", "@every 10s");
  EXPECT_TRUE(has(cancel_after("S.s", "Color: red"), "10212"));  // it would purge that message
  EXPECT_EQ(produced_in(seconds(11)), 1U);
  EXPECT_TRUE(has(cancel_after("S.a", "Color: red"), R"("count":2)"));
  EXPECT_EQ(produced_in(seconds(11)), 0U);
  stage->ask("S.s", "no schedule");
  EXPECT_TRUE(has(cancel_after("S.s", "Nats-Schedule-Target: S.t\r\nNats-Schedule: @every 10s"),
                  R"("count":2)"));
  stage.restart();
  EXPECT_EQ(produced_in(seconds(11)), 0U);
}

TEST_F(StreamFeatures, a_counter_adds_up_its_sources_across_a_restart) {
  stage->add_stream("A", R"(,"allow_msg_counter":true)");
  stage->add_stream("B", R"(,"allow_msg_counter":true)");
  stage->add_stream("S", R"(,"allow_msg_counter":true,"sources":[)"
                         R"({"name":"A","subject_transforms":[{"src":"A.>","dest":"S.>"}]},)"
                         R"({"name":"B","subject_transforms":[{"src":"B.>","dest":"S.>"}]}])");
  put("A.n", "Nats-Incr: 5");
  put("B.n", "Nats-Incr: 20");
  stage.wait(seconds(1));
  EXPECT_TRUE(has(put("S.n", "Nats-Incr: 100"), R"("val":"125")"));
  stage.restart();
  put("A.n", "Nats-Incr: -2");
  stage.wait(seconds(1));
  EXPECT_TRUE(has(put("S.n", "Nats-Incr: 0"), R"("val":"123")"));
}

TEST_F(StreamFeatures, a_schedule_ends_even_if_no_consumer_is_interested_in_its_target) {
  add_schedules(R"(,"retention":"interest")");
  stage->ask("$JS.API.CONSUMER.CREATE.S.C",
             R"({"stream_name":"S","config":{"durable_name":"C","filter_subject":"S.s"}})");
  schedule("S.s", "@at 2020-01-01T00:00:00Z");
  stage.wait(seconds(20));
  stage.restart();
  EXPECT_TRUE(has(info(), R"("messages":0,"bytes":0,"first_seq":3,)"));
}

TEST_F(StreamFeatures, jobs_that_have_filled_the_storage_run) {
  stage.options.jetstream.max_memory_bytes = 10'000;
  stage.restart();
  add_schedules(R"(,"storage":"memory")");
  const std::string headers =
      "Nats-Schedule-Target: S.t\r\nNats-Schedule: @at 2023-11-14T22:13:31Z";
  std::size_t accepted = 0;
  while (!has(put("S.s" + std::to_string(accepted), headers, std::string(900, 'x')), "error")) {
    ASSERT_LT(++accepted, 20U);
  }
  EXPECT_GT(accepted, 5U);
  EXPECT_EQ(produced_in(seconds(12)), accepted);
}

TEST_F(StreamFeatures, republish_sees_the_transformed_subject_and_waits_for_the_commit) {
  stage->add_stream("S", R"(,"subject_transform":{"src":"S.*.*","dest":"x.$2"},)"
                         R"("republish":{"src":"x.*","dest":"inbox.$1"})");
  EXPECT_TRUE(has(stage->ask("S.a.b", "m"), "Nats-Subject: x.b"));
  stage->shard.stall_disk(true);
  EXPECT_EQ(stage->ask("S.a.b", "m"), "");
}

TEST_F(StreamFeatures, republish_reaches_a_client_that_subscribes_before_the_commit) {
  stage->add_stream("S", R"(,"republish":{"src":"S.a","dest":"feed"})");
  stage->shard.stall_disk(true);
  EXPECT_EQ(stage->ask("S.a", "m"), "");
  EXPECT_EQ(stage->send("SUB feed 9\r\n"), "");
  stage->shard.stall_disk(false);
  EXPECT_TRUE(has(stage.wait(milliseconds(100)), "Nats-Sequence: 1"));
}

TEST_F(StreamFeatures, only_an_async_stream_acknowledges_before_the_fsync) {
  stage->add_stream("S", R"(,"persist_mode":"async")");
  stage->add_stream("T");
  stage->shard.stall_disk(true);
  EXPECT_TRUE(has(stage->ask("S.a", "m"), R"("seq":1)"));
  EXPECT_EQ(stage->ask("T.a", "m"), "");
  stage->shard.stall_disk(false);
  stage.restart();
  EXPECT_TRUE(has(info(), R"("messages":1,)"));
}

TEST_F(StreamFeatures, feature_level_1_refuses_them_by_name) {
  stage.options.jetstream.max_feature_level = 1;
  stage.restart();
  EXPECT_TRUE(has(stage->ask("$JS.API.STREAM.CREATE.S", R"({"name":"S","allow_msg_counter":true})"),
                  "allow_msg_counter requires feature level 2"));
}

TEST(Decimals, add_like_integers) {
  for (int a = -110; a <= 110; ++a) {
    for (const int b : {-1000, -101, -100, -9, 0, 1, 99, 100, 999}) {
      EXPECT_EQ(Decimal::parse(std::to_string(a))->plus(*Decimal::parse(std::to_string(b))).text(),
                std::to_string(a + b));
    }
  }
}

TEST(StartTimes, keep_the_zone_in_which_they_were_written) {
  RestartableStage stage;
  stage->add_stream("S");
  const auto configure = [&stage](const std::string& action, const std::string& start) {
    return stage->answer("$JS.API.CONSUMER.CREATE.S.C",
                         R"({"stream_name":"S","config":{"durable_name":"C",)"
                         R"("deliver_policy":"by_start_time",)" +
                             start + "}}") +
           stage->answer("$JS.API.STREAM." + action + ".M",
                         R"({"name":"M","mirror":{"name":"S",)" + start + "}}");
  };
  const std::string start = R"("opt_start_time":"2020-03-01T10:00:00+02:00")";
  EXPECT_EQ(count_of(configure("CREATE", start), start), 2U);
  stage.restart();
  EXPECT_TRUE(has(stage->answer("$JS.API.CONSUMER.INFO.S.C", ""), start));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.INFO.M", ""), start));
  // The same instant is no change.
  const std::string replies = configure("UPDATE", R"("opt_start_time":"2020-03-01T08:00:00Z")");
  EXPECT_EQ(count_of(replies, "opt_start_time"), 2U) << replies;
}

}  // namespace
}  // namespace rubus::test
