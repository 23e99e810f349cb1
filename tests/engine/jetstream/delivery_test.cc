// Goal: a consumer's deadlines, life cycle and flow, also across restarts and updates.
// Method: one shard with a simulated disk and virtual time.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

class Deliveries : public testing::Test {
 protected:
  void fill(int count, std::size_t bytes = 1) {
    for (; count > 0; --count) {
      stage->ask("S.a", std::string(bytes, 'x'));
    }
  }
  std::string create(const std::string& name, const std::string& members) {
    return stage->ask("$JS.API.CONSUMER.CREATE.S." + name,
                      R"({"stream_name":"S","config":{)" + members + "}}");
  }
  std::string configure(const std::string& members) {
    return create("C", R"("durable_name":"C","ack_policy":"explicit",)" + members);
  }
  void set_up(int messages, const std::string& consumer, std::string_view stream = {}) {
    stage->add_stream("S", stream);
    ASSERT_FALSE(has(configure(consumer), "error"));
    fill(messages);
  }
  std::string pull(std::string_view body = R"({"batch":100,"no_wait":true})",
                   std::string_view inbox = "inbox.p") {
    return stage->publish("$JS.API.CONSUMER.MSG.NEXT.S.C", inbox, body);
  }
  std::string ack(int sequence, std::string_view word = "+ACK") {
    const std::string number = std::to_string(sequence);
    return stage->publish("$JS.ACK.S.C.1." + number + "." + number + ".1.0", "", word);
  }
  std::string info() { return stage->answer("$JS.API.CONSUMER.INFO.S.C", ""); }
  bool holds(const std::string& stream, int messages) {
    return has(stage->answer("$JS.API.STREAM.INFO." + stream, ""),
               R"("messages":)" + std::to_string(messages) + ",");
  }
  static std::size_t messages_in(std::string_view text) { return count_of(text, "$JS.ACK."); }

  RestartableStage stage;
};

// The parameter says whether the state comes from a checkpoint or from the log.
class Restarts : public Deliveries, public testing::WithParamInterface<bool> {
 protected:
  void restart() {
    if (GetParam()) {
      stage.checkpoint();
    }
    stage.restart();
  }
};
INSTANTIATE_TEST_SUITE_P(Deliveries, Restarts, testing::Bool());

TEST_P(Restarts, keep_every_deadline) {
  set_up(4, R"("ack_wait":30000000000)");
  ASSERT_EQ(messages_in(pull()), 4U);
  stage.wait(seconds(10));
  ack(1, "-NAK");
  ack(3, "+WPI");
  ack(4, "-NAK 40s");
  stage.wait(seconds(9));
  restart();  // at 20 s; the others are due at 30, 40 and 50 s
  EXPECT_TRUE(has(pull("100"), "$JS.ACK.S.C.2.1."));
  stage.wait(milliseconds(100));
  for (int sequence = 2; sequence <= 4; ++sequence) {
    ack(sequence - 1);
    EXPECT_EQ(messages_in(stage.wait(milliseconds(9800))), 0U);
    EXPECT_TRUE(has(stage.wait(milliseconds(200)), "$JS.ACK.S.C.2." + std::to_string(sequence)));
  }
}

TEST_P(Restarts, announce_nothing_twice) {
  set_up(3, R"("max_deliver":1)", R"(,"retention":"workqueue")");
  stage->ask("$JS.API.STREAM.CREATE.EVENTS",
             R"({"name":"EVENTS","subjects":["$JS.EVENT.ADVISORY.CONSUMER.*.S.C"]})");
  pull("1");
  stage.wait(seconds(31));
  pull();
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":2})");
  ack(3);
  ASSERT_TRUE(holds("EVENTS", 2));
  restart();
  EXPECT_TRUE(has(info(), R"("ack_floor":{"consumer_seq":3,"stream_seq":3)"));
  EXPECT_TRUE(has(info(), R"("num_ack_pending":0)"));
  stage.wait(seconds(60));
  EXPECT_EQ(messages_in(pull()), 0U);
  EXPECT_TRUE(holds("EVENTS", 2));
  EXPECT_TRUE(holds("S", 1));
  ack(1);
  EXPECT_TRUE(holds("S", 0));
}

TEST_P(Restarts, keep_a_start_beyond_the_end_and_a_reset) {
  set_up(2, R"("deliver_policy":"by_start_sequence","opt_start_seq":5)");
  stage->ask("$JS.API.STREAM.PURGE.S", "");
  restart();
  fill(4);
  EXPECT_TRUE(has(pull(), "$JS.ACK.S.C.1.5.1."));
  EXPECT_TRUE(has(stage->ask("$JS.API.CONSUMER.RESET.S.C", R"({"seq":6})"), R"("reset_seq":6)"));
  restart();
  EXPECT_TRUE(has(pull(), "$JS.ACK.S.C.1.6.1."));
}

TEST_P(Restarts, keep_the_last_of_each_subject_that_a_reset_selected) {
  set_up(3, R"("deliver_policy":"last_per_subject","filter_subject":"S.>")");
  stage->ask("S.b", "x");
  stage->ask("S.b", "x");
  EXPECT_TRUE(has(stage->ask("$JS.API.CONSUMER.RESET.S.C", ""), R"("num_pending":2,)"));
  restart();
  fill(1);
  const std::string delivered = pull();
  EXPECT_EQ(messages_in(delivered), 3U);
  for (const char* each : {"$JS.ACK.S.C.1.3.1.", "$JS.ACK.S.C.1.5.2.", "$JS.ACK.S.C.1.6.3."}) {
    EXPECT_TRUE(has(delivered, each)) << each;
  }
}

// A bucket with the keys 1 to 4, and a watcher that has not pulled yet.
class Watchers : public Deliveries {
 protected:
  void watch(std::string_view settings = {}, std::size_t value_bytes = 1) {
    stage->add_stream("S", R"(,"max_msgs_per_subject":1)" + std::string(settings));
    for (const char* const key : {"S.1", "S.2", "S.3", "S.4"}) {
      stage->ask(key, std::string(value_bytes, 'x'));
    }
    ASSERT_TRUE(has(create("C", R"("deliver_policy":"last_per_subject","filter_subject":"S.>",)"
                                R"("mem_storage":true,"inactive_threshold":3600000000000)"),
                    R"("num_pending":4,)"));
  }
  // The stream sequences that one pull gets.
  std::string pulled() {
    constexpr std::string_view mark = "$JS.ACK.S.C.1.";
    std::string text = pull();
    text += stage.wait(seconds(1));
    std::string sequences;
    for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at + 1)) {
      sequences.push_back(text[at + mark.size()]);
    }
    return sequences;
  }
  bool has_warned(std::string_view reason) {
    return std::ranges::any_of(stage->shard.logs(),
                               [reason](const LogLine& line) { return has(line.text, reason); });
  }
};

TEST_F(Watchers, get_the_first_values_that_were_replaced_or_removed_but_not_erased_ones) {
  watch();
  stage->ask("S.1", "new");
  stage->ask("S.4", "new");
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":2,"no_erase":true})");
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":3})");
  EXPECT_TRUE(has(info(), R"("num_pending":5,)"));
  EXPECT_EQ(pulled(), "12456");
  EXPECT_TRUE(has(info(), R"("delivered":{"consumer_seq":5,"stream_seq":6)"));
  EXPECT_TRUE(has(info(), R"("num_pending":0,)"));
}

TEST_F(Watchers, skip_replaced_values_after_a_stall) {
  watch();
  stage->ask("S.2", "new");
  stage.wait(seconds(29));
  EXPECT_TRUE(has(info(), R"("num_pending":5,)"));
  stage.wait(seconds(2));
  EXPECT_TRUE(has_warned("because it does not read"));
  EXPECT_EQ(pulled(), "1345");
}

TEST_F(Watchers, skip_replaced_values_that_take_too_much_memory) {
  stage.options.memory_budget = std::uint64_t{48} << 20U;
  stage.restart();
  watch(R"(,"storage":"memory")", 1'000'000);
  stage->ask("S.1", "new");
  EXPECT_TRUE(has(info(), R"("num_pending":5,)"));
  stage->ask("S.2", "new");
  EXPECT_TRUE(has_warned("because they take too much space"));
  EXPECT_EQ(pulled(), "3456");
}

TEST_F(Watchers, go_on_if_a_restart_has_dropped_a_replaced_value) {
  stage->add_stream("S", R"(,"max_msgs_per_subject":1)");
  stage->ask("S.1", "old");
  stage->ask("S.2", "old");
  create("C", R"("deliver_policy":"last_per_subject","filter_subject":"S.>",)"
              R"("deliver_subject":"watch","inactive_threshold":3600000000000)");
  stage->ask("S.1", "new");
  stage.checkpoint();
  stage.restart();
  std::string delivered = stage->send("SUB watch 2\r\n");
  delivered += stage.wait(seconds(1));
  EXPECT_EQ(messages_in(delivered), 2U);
  EXPECT_TRUE(has(delivered, "$JS.ACK.S.C.1.3.2."));
}

TEST_F(Deliveries, a_shutdown_ends_waiting_pulls) {
  set_up(1, R"("max_deliver":5)");
  pull("5");
  EXPECT_TRUE(has(stage.restart(), "409 Server Shutdown\r\nNats-Pending-Messages: 4\r\n"));
}

TEST_F(Deliveries, a_new_ack_wait_applies_to_pending_messages_but_not_to_a_nak_delay) {
  set_up(2, R"("ack_wait":3600000000000)");
  pull("100");
  ack(2, "-NAK 1h");
  configure(R"("ack_wait":2000000000)");
  EXPECT_EQ(messages_in(stage.wait(seconds(3))), 1U);
  configure(R"("ack_wait":3600000000000)");
  EXPECT_EQ(messages_in(stage.wait(seconds(60))), 0U);
}

TEST_F(Deliveries, next_pulls_although_the_stream_never_had_its_message) {
  set_up(1, R"("max_deliver":5)");
  EXPECT_EQ(messages_in(stage->publish("$JS.ACK.S.C.1.9.9.1.0", "inbox.p", "+NXT")), 1U);
}

TEST_F(Deliveries, a_last_nak_with_a_delay_of_zero_is_announced_without_a_pull) {
  set_up(1, R"("max_deliver":1)");
  stage->send("SUB $JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.> 9\r\n");
  pull("1");
  ack(1, R"(-NAK {"delay":0})");
  EXPECT_TRUE(has(stage.wait(milliseconds(10)), "max_deliver"));
}

TEST_F(Deliveries, a_cumulative_ack_for_a_removed_message_counts_after_a_clock_correction) {
  stage->add_stream("S");
  create("C", R"("durable_name":"C","ack_policy":"all")");
  stage.wait(seconds(1000));
  stage.restart();
  fill(1);
  stage->shard.set_clock_error(seconds(500));  // the restart had set it to 1,000 s
  stage.wait(seconds(60));
  fill(1);
  const std::string delivered = pull("2");
  const std::size_t reply = delivered.find("$JS.ACK.S.C.1.2.");
  ASSERT_NE(reply, std::string::npos);
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":2})");
  stage->publish(delivered.substr(reply, delivered.find(' ', reply) - reply), "", "+ACK");
  EXPECT_TRUE(has(info(), R"("num_ack_pending":0)"));
}

TEST_F(Deliveries, a_nak_delay_grows_with_the_backoff) {
  set_up(1, R"("backoff":[10000000000,20000000000,40000000000])");
  pull("100");
  for (const std::int64_t expected : {3, 13, 33, 33}) {
    ack(1, "-NAK 3s");
    EXPECT_EQ(messages_in(stage.wait(milliseconds(1000 * expected - 500))), 0U) << expected;
    EXPECT_EQ(messages_in(stage.wait(seconds(1))), 1U) << expected;
  }
  ack(1, R"(-NAK {"delay":0})");
  EXPECT_EQ(messages_in(stage.wait(milliseconds(29'500))), 0U);
  EXPECT_EQ(messages_in(stage.wait(seconds(1))), 1U);
  ack(1, "-NAK 2562047h47m");
  EXPECT_EQ(messages_in(stage.wait(seconds(60))), 0U);
}

TEST_F(Deliveries, a_backoff_that_begins_with_0_leaves_time_for_the_first_ack) {
  set_up(1, R"("backoff":[0,5000000000])");
  EXPECT_EQ(messages_in(pull("100")), 1U);
  EXPECT_EQ(messages_in(stage.wait(milliseconds(29'500))), 0U);
  EXPECT_EQ(messages_in(stage.wait(seconds(1))), 1U);
  EXPECT_EQ(messages_in(stage.wait(seconds(5))), 1U);
}

TEST_F(Deliveries, a_new_filter_releases_messages_of_an_interest_stream) {
  set_up(2, R"("filter_subject":"S.a")", R"(,"retention":"interest")");
  configure(R"("filter_subject":"S.b")");
  EXPECT_TRUE(holds("S", 0));
  stage.restart();
  EXPECT_TRUE(holds("S", 0));
}

TEST_F(Deliveries, a_new_deliver_subject_gets_the_pending_messages) {
  stage->send("SUB old 2\r\n");
  set_up(2, R"("deliver_subject":"old")");
  stage->send("UNSUB 2\r\nSUB new 3\r\n");
  EXPECT_EQ(messages_in(configure(R"("deliver_subject":"new")")), 2U);
}

TEST_F(Deliveries, a_push_consumer_follows_subscriptions_that_end_within_a_run) {
  stage->add_stream("S");
  fill(20);
  stage->send("SUB push group 2\r\nUNSUB 2 3\r\nSUB push group 3\r\nUNSUB 3 5\r\n");
  EXPECT_EQ(messages_in(configure(R"("deliver_subject":"push","deliver_group":"group")")), 8U);
  EXPECT_TRUE(has(info(), R"("num_pending":12)"));
  const std::string rest = stage->send("SUB push group 4\r\n");
  EXPECT_EQ(messages_in(rest + stage.wait(seconds(1))), 12U);
}

TEST_F(Deliveries, inactivity_starts_at_the_last_ack_or_deadline) {
  set_up(1, R"("inactive_threshold":4000000000)");
  for (const int working : {33, 5}) {  // beyond the ack deadline, and before it
    configure(R"("inactive_threshold":4000000000)");
    pull();
    stage.wait(seconds(working));
    ack(1);
    stage.wait(milliseconds(3900));
    EXPECT_FALSE(has(info(), "error"));
    stage.wait(milliseconds(200));
    EXPECT_TRUE(has(info(), "10014"));
  }
}

TEST_F(Deliveries, a_nak_does_not_let_a_consumer_expire_before_its_ack_wait) {
  set_up(1, R"("inactive_threshold":4000000000)");
  pull();
  ack(1, "-NAK");
  stage.wait(milliseconds(33'900));
  EXPECT_FALSE(has(info(), "error"));
  stage.wait(milliseconds(200));
  EXPECT_TRUE(has(info(), "10014"));
}

TEST_F(Deliveries, inactivity_of_a_push_consumer_starts_when_its_subscriber_leaves) {
  stage->send("SUB pushed 2\r\n");
  set_up(0, R"("inactive_threshold":4000000000,"deliver_subject":"pushed")");
  stage.wait(milliseconds(3500));
  stage->send("UNSUB 2\r\n");
  stage.wait(milliseconds(3900));
  EXPECT_FALSE(has(info(), "error"));
  stage.wait(milliseconds(1200));
  EXPECT_TRUE(has(info(), "10014"));
}

TEST_F(Deliveries, a_client_that_does_not_read_blocks_no_other) {
  set_up(0, R"("max_deliver":5)");
  fill(30, 500'000);
  const int frozen = stage->shard.connect();
  stage->shard.stop_reading(frozen);
  stage->shard.send_only(frozen,
                         "SUB frozen 1\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.C frozen 2\r\n99\r\n");
  stage.wait(seconds(1));
  const std::string at_once = pull(R"({"batch":3,"no_wait":true})");
  EXPECT_EQ(messages_in(at_once + stage.wait(milliseconds(200))), 3U);
}

TEST_F(Deliveries, a_standby_waits_out_a_short_congestion) {
  set_up(0, R"("priority_policy":"prioritized","priority_groups":["g"])");
  fill(30, 500'000);
  const int first = stage->shard.connect();
  stage->shard.stop_reading(first);
  stage->shard.send_only(first, "SUB first 1\r\n");
  pull(R"({"batch":99,"group":"g","priority":1})", "first");
  const std::string at_once = pull(R"({"batch":3,"group":"g","priority":2})");
  EXPECT_EQ(messages_in(at_once + stage.wait(milliseconds(900))), 0U);
  pull(R"({"batch":99,"group":"g","priority":1})", "first");
  EXPECT_EQ(messages_in(stage.wait(milliseconds(400))), 3U);
}

TEST_F(Deliveries, a_hung_worker_does_not_shorten_the_wait_for_the_next_priority) {
  set_up(0, R"("priority_policy":"prioritized","priority_groups":["g"])");
  fill(50, 500'000);
  for (const std::string priority : {"0", "1"}) {
    stage.wait(seconds(2));
    const int worker = stage->shard.connect();
    stage->shard.stop_reading(worker);
    stage->shard.send_only(worker, "SUB " + priority + " 1\r\n");
    pull(R"({"batch":99,"group":"g","priority":)" + priority + "}", priority);
  }
  const std::string at_once = pull(R"({"batch":3,"group":"g","priority":2})");
  EXPECT_EQ(messages_in(at_once + stage.wait(milliseconds(900))), 0U);
  EXPECT_EQ(messages_in(stage.wait(milliseconds(400))), 3U);
}

TEST_F(Deliveries, no_wait_stays_at_max_ack_pending) {
  set_up(2, R"("max_ack_pending":1)");
  EXPECT_FALSE(has(pull(), "404 No"));
  EXPECT_EQ(messages_in(ack(1)), 1U);
  EXPECT_TRUE(has(ack(2), "404 No"));
}

TEST_F(Deliveries, no_wait_at_max_ack_pending_ends_at_its_first_heartbeat) {
  set_up(3, R"("max_ack_pending":2)");
  const char* const fetch =
      R"({"batch":9,"no_wait":true,"expires":3000000000,"idle_heartbeat":100000000})";
  EXPECT_EQ(messages_in(pull(fetch)), 2U);
  const std::string end = stage.wait(milliseconds(150));
  EXPECT_TRUE(has(end, "404 No Messages"));
  EXPECT_FALSE(has(end, "100 Idle"));
  // One that has received nothing waits until it expires.
  pull(fetch);
  EXPECT_FALSE(has(stage.wait(milliseconds(150)), "404 No"));
  EXPECT_EQ(messages_in(ack(1)), 1U);
}

TEST_F(Deliveries, pulls_that_arrive_together_are_served_by_priority) {
  set_up(4, R"("priority_policy":"prioritized","priority_groups":["g"])");
  const auto request = [](const std::string& priority) {
    return "PUB $JS.API.CONSUMER.MSG.NEXT.S.C p" + priority +
           " 36\r\n{\"batch\":1,\"group\":\"g\",\"priority\":" + priority + "}\r\n";
  };
  stage->send("SUB p0 5\r\nSUB p1 6\r\n");
  for (int round = 0; round < 2; ++round) {  // the second finds its messages read ahead
    std::string served = stage->send(request("1") + request("0"));
    served += stage.wait(milliseconds(1));
    EXPECT_EQ(messages_in(served), 2U);
    EXPECT_TRUE(served.starts_with("MSG S.a 5 ")) << served;
  }
}

TEST_F(Deliveries, the_lowest_priority_number_is_served_first) {
  set_up(0, R"("priority_policy":"prioritized","priority_groups":["g"])");
  stage->send("SUB low 5\r\nSUB high 6\r\n");
  pull("9");  // no priority at all comes last
  pull(R"({"batch":9,"group":"g","priority":5})", "low");
  pull(R"({"batch":2,"group":"g","priority":1})", "high");
  for (const char* const line : {"MSG S.a 6 ", "MSG S.a 6 ", "MSG S.a 5 "}) {
    EXPECT_TRUE(has(stage->ask("S.a", "x"), line));
  }
}

TEST_F(Deliveries, a_rate_limit_allows_one_burst_and_can_be_lifted) {
  stage->send("SUB push 2\r\n");
  stage->add_stream("S", R"(,"max_msg_size":2100)");
  fill(20, 960);  // about 1,000 bytes with the subjects
  EXPECT_EQ(messages_in(configure(R"("deliver_subject":"push","rate_limit_bps":8000)")), 2U);
  EXPECT_EQ(messages_in(stage.wait(milliseconds(5500))), 5U);
  EXPECT_EQ(messages_in(configure(R"("deliver_subject":"push")")), 13U);
}

TEST_F(Deliveries, original_replay_does_not_delay_live_messages) {
  stage->send("SUB push 2\r\n");
  set_up(1, R"("deliver_subject":"push","replay_policy":"original")");
  stage.wait(seconds(20));
  EXPECT_EQ(messages_in(stage->ask("S.a", "x")), 1U);
  stage->send("SUB late 3\r\n");  // its second message is purged during the wait
  create("L", R"("deliver_subject":"late","replay_policy":"original")");
  stage->ask("$JS.API.STREAM.PURGE.S", "");
  stage.wait(seconds(1));
  EXPECT_EQ(messages_in(stage->ask("S.a", "x")), 2U);
}

TEST_F(Deliveries, a_work_queue_keeps_a_message_until_its_source_has_it) {
  stage->send("SUB push 2\r\n");
  set_up(1, R"("max_deliver":5)", R"(,"retention":"workqueue","max_consumers":1)");
  EXPECT_TRUE(has(create("M", R"("direct":true,"sourcing":true,"deliver_subject":"push")"),
                  R"("ack_policy":"flow_control")"));
  pull();
  ack(1);
  EXPECT_TRUE(holds("S", 1));
  const std::string request = stage.wait(milliseconds(1100));
  stage->send("HPUB " + request.substr(request.find("$JS.FC."), 15) +
              " 33 33\r\nNATS/1.0\r\nNats-Last-Stream: 1\r\n\r\n\r\n");
  EXPECT_TRUE(holds("S", 0));
}

TEST_P(Restarts, a_work_queue_drops_only_acknowledged_messages_with_the_consumer_of_a_mirror) {
  set_up(0, R"("filter_subject":"S.b")", R"(,"retention":"workqueue")");
  fill(1);  // the first filter skips it
  stage->ask("S.b", "x");
  pull();
  ack(2);
  configure(R"("filter_subject":"S.a")");
  for (const std::string name : {"M", "N"}) {
    create(name, R"("direct":true,"sourcing":true,"deliver_subject":"nowhere")");
  }
  fill(3);
  stage->ask("S.c", "x");
  pull("2");
  ack(4);
  restart();
  stage->ask("$JS.API.CONSUMER.DELETE.S.M", "");
  EXPECT_TRUE(holds("S", 5));
  stage->ask("$JS.API.CONSUMER.DELETE.S.N", "");
  restart();
  EXPECT_TRUE(holds("S", 4));
  EXPECT_TRUE(has(stage->ask("$JS.API.STREAM.MSG.GET.S", R"({"seq":4})"), "10037"));
}

TEST_P(Restarts, a_cumulative_ack_covers_earlier_dead_letters) {
  stage->add_stream("S", R"(,"retention":"interest")");
  create("C", R"("durable_name":"C","ack_policy":"all","max_deliver":1)");
  fill(4);
  pull();
  stage.wait(seconds(31));
  ack(3);
  EXPECT_TRUE(holds("S", 1));
  restart();
  EXPECT_TRUE(holds("S", 1));
}

TEST_F(Deliveries, a_cumulative_ack_beyond_the_last_delivery_has_no_effect) {
  stage->add_stream("S", R"(,"retention":"interest")");
  create("C", R"("durable_name":"C","ack_policy":"all")");
  fill(4);
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":4})");
  ASSERT_EQ(messages_in(pull("2")), 2U);
  for (const std::string_view word : {"+ACK", "+TERM", "+NXT"}) {
    ack(4, word);
    EXPECT_TRUE(holds("S", 3)) << word;
  }
  ack(2);
  EXPECT_TRUE(holds("S", 1));
}

TEST_F(Deliveries, a_cumulative_ack_moves_the_floor_past_a_deleted_last_delivery) {
  stage->add_stream("S");
  create("C", R"("durable_name":"C","ack_policy":"all")");
  fill(3);
  ASSERT_EQ(messages_in(pull("3")), 3U);
  stage->ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":3})");
  ack(2);
  EXPECT_TRUE(has(stage->answer("$JS.API.CONSUMER.INFO.S.C", ""),
                  R"("ack_floor":{"consumer_seq":3,"stream_seq":3)"));
}

TEST_F(Deliveries, each_of_many_consumers_keeps_its_own_deadline) {
  stage->add_stream("S");
  for (int left = 20; left > 0; --left) {
    const std::string number = std::to_string(left);
    stage->add_consumer("S", "C" + number);
    stage->ask("$JS.API.CONSUMER.MSG.NEXT.S.C" + number,
               R"({"batch":1,"expires":)" + number + "000000000}");
  }
  EXPECT_EQ(stage.wait(milliseconds(500)), "");
  for (int left = 20; left > 0; --left) {
    EXPECT_EQ(count_of(stage.wait(seconds(1)), "408 Request Timeout"), 1U);
  }
}

TEST_F(Deliveries, each_of_many_push_consumers_notices_its_subscriber) {
  stage->add_stream("S");
  fill(1);
  for (int count = 0; count < 300; ++count) {
    const std::string name = "P" + std::to_string(count);
    create(name, R"("deliver_subject":"out.)" + name + "\"");
  }
  std::string received = stage->send("SUB out.P1 2\r\n");
  received += stage->send("SUB out.P2 3\r\n");
  EXPECT_EQ(messages_in(received + stage.wait(milliseconds(10))), 2U);
}

TEST_F(Deliveries, a_reset_of_a_missing_consumer_is_refused) {
  stage->add_stream("S");
  EXPECT_TRUE(has(stage->ask("$JS.API.CONSUMER.RESET.S.C", ""), "10014"));
}

TEST_F(Deliveries, a_direct_consumer_is_not_listed) {
  stage->add_stream("S");
  EXPECT_FALSE(has(create("D", R"("direct":true,"deliver_subject":"inbox.d")"), "error"));
  EXPECT_TRUE(has(stage->ask("$JS.API.CONSUMER.NAMES.S", ""), R"("consumers":[])"));
}

TEST_F(Deliveries, the_account_limit_on_consumers_overrides_a_higher_one_of_the_stream) {
  set_up(0, R"("max_deliver":5)", R"(,"max_consumers":5)");
  AccountOptions& account = stage.options.accounts.emplace_back();
  account.name = "$G";
  account.jetstream.emplace().max_consumers = 1;
  stage.restart();
  EXPECT_TRUE(
      has(stage->ask("$JS.API.STREAM.CREATE.T", R"({"name":"T","max_consumers":2})"), "10026"));
  EXPECT_TRUE(has(create("D", ""), "10026"));
}

TEST_F(Deliveries, an_update_of_a_missing_stream_checks_max_bytes_but_not_max_consumers) {
  AccountOptions& account = stage.options.accounts.emplace_back();
  account.name = "$G";
  AccountJetstream& limits = account.jetstream.emplace();
  limits.max_consumers = 1;
  limits.disk_max_stream_bytes = 500;
  limits.max_bytes_required = true;
  stage.restart();
  const auto update = [this](const std::string& members) {
    return stage->ask("$JS.API.STREAM.UPDATE.T", R"({"name":"T")" + members + "}");
  };
  EXPECT_TRUE(has(update(""), "10113"));
  EXPECT_TRUE(has(update(R"(,"max_bytes":900)"), "10122"));
  EXPECT_TRUE(has(update(R"(,"max_bytes":100,"max_consumers":2)"), "10059"));
}

TEST_F(Deliveries, feature_level_1_refuses_new_settings_by_name) {
  stage.options.jetstream.max_feature_level = 1;
  stage.restart();
  set_up(1, R"("max_deliver":5)");
  EXPECT_TRUE(has(create("D", R"("deliver_subject":"d","rate_limit_bps":1)"),
                  "rate_limit_bps requires feature level 2"));
  EXPECT_TRUE(has(stage->ask("$JS.API.CONSUMER.RESET.S.C", ""), "requires feature level 2"));
  pull();
  ack(1, "-NAK");
  EXPECT_EQ(messages_in(pull()), 1U);
  stage.restart();
  EXPECT_TRUE(has(info(), R"("num_redelivered":1)"));
}

}  // namespace
}  // namespace rubus::test
