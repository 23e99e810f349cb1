// What waits, and what does not, while a stream cannot take messages: at startup or a disk stall.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

std::string repeated(std::string_view text, int count) {
  std::string all;
  for (; count > 0; --count) {
    all.append(text);
  }
  return all;
}

// `verb` is PUB or LMSG.
std::string bulk(std::string_view verb, std::string_view subject, int count) {
  return repeated(std::string(verb) + " " + std::string(subject) + " 30000\r\n" +
                      std::string(30'000, 'x') + "\r\n",
                  count);
}

// ---- startup ------------------------------------------------------------------------------------

class Startup : public testing::Test {
 protected:
  static std::shared_ptr<SimDisk> disk_with_stream(const Options& options) {
    StreamsStage before(options);
    before.shard.advance(seconds(2));
    before.add_stream("S");
    before.shard.advance(seconds(1));
    EXPECT_TRUE(has(before.ask("S.a", "x"), R"("seq":1)"));
    before.shard.disk()->kill_process();
    return before.shard.disk();
  }

  static void publish_during_recovery(const Options& options) {
    ShardHarness shard(options, 2, disk_with_stream(options));
    shard.stall_disk(true);
    const int client = shard.connect();
    EXPECT_EQ(shard.send(client, "SUB inbox 1\r\nPING\r\n"), "PONG\r\n");
    EXPECT_EQ(shard.send(client, "PUB S.a 1\r\ny\r\nPUB S.a in"), "");
    shard.advance(seconds(5));
    EXPECT_TRUE(shard.is_paused(client));
    shard.stall_disk(false);
    shard.step({});
    shard.advance(seconds(2));
    EXPECT_TRUE(has(shard.send(client, "box 1\r\nz\r\n"), R"("seq":3)"));
  }
};

TEST_F(Startup, a_standalone_server_stores_what_is_published_during_recovery) {
  publish_during_recovery(StreamsStage::default_options());
}

TEST_F(Startup, a_cluster_of_one_does_too) {
  Options options = StreamsStage::default_options();
  options.cluster.enabled = true;
  options.cluster.name = "one";
  options.cluster.jetstream_peers = 1;
  publish_during_recovery(options);
}

TEST_F(Startup, core_messages_flow_after_a_minute_if_the_volume_hangs) {
  ShardHarness shard(StreamsStage::default_options());
  shard.stall_disk(true);
  const int client = shard.connect();
  shard.send(client, "SUB core 1\r\nPUB core 1\r\nx\r\n");
  shard.advance(seconds(59));
  EXPECT_FALSE(has(shard.take(client), "MSG core"));
  shard.advance(seconds(2));
  EXPECT_TRUE(has(shard.take(client), "MSG core"));
}

// ---- leaf nodes ---------------------------------------------------------------------------------

// A hub with the stream S, and a scripted leaf node.
class LeafCredit : public testing::Test {
 protected:
  static Options hub() {
    Options options = StreamsStage::default_options();
    options.leaf.enabled = true;
    options.leaf.host = "127.0.0.1";
    options.leaf.port = 7422;
    User& user = options.authorization.users.emplace_back();
    user.name = user.password = options.authorization.no_auth_user = "guest";
    return options;
  }
  void join(bool has_credit) {
    stage.add_stream("S");
    connect_leaf(has_credit);
  }
  void connect_leaf(bool has_credit) {
    leaf = shard.open_peer(ConnectionKind::leaf, {});
    shard.send(leaf,
               "CONNECT {\"server_id\":\"NL\",\"name\":\"L\",\"cluster\":\"L\",\"headers\":true}"
               "\r\n");
    shard.send(leaf, has_credit ? "INFO {\"rubus_credit\":true}\r\n" : "");
  }
  static std::string control(std::string_view kind, int number, std::string_view subject) {
    return "LMSG $NRG.FLOW." + std::string(kind) + " " + std::to_string(number) + " " +
           std::to_string(subject.size()) + "\r\n" + std::string(subject) + "\r\n";
  }
  // Returns the number of messages that were sent before the connection was paused, or `most`.
  int send_until_paused(int connection, const std::string& message, int most) {
    int sent = 0;
    for (; sent < most && !shard.is_paused(connection); ++sent) {
      shard.send_only(connection, message);
    }
    return sent;
  }

  StreamsStage stage{hub()};
  ShardHarness& shard = stage.shard;
  int leaf = 0;
};

TEST_F(LeafCredit, a_stalled_stream_withholds_credit_and_the_link_stays_open) {
  join(true);
  EXPECT_EQ(shard.send(leaf, control("ASK", 0, "S.>")), control("STREAM", 1, "S.>"));
  EXPECT_EQ(shard.send(leaf, control("ASK", 0, "inbox.*")), control("STREAM", 0, "inbox.*"));
  shard.stall_disk(true);
  EXPECT_EQ(send_until_paused(leaf, bulk("LMSG", "S.a", 10), 25), 25);
  EXPECT_EQ(shard.send(leaf, control("PROBE", 600, "S.>") + "LMSG inbox.b 1\r\nx\r\n"), "");
  EXPECT_TRUE(has(shard.take(stage.client), "MSG inbox.b"));
  shard.stall_disk(false);
  shard.step({});
  shard.advance(seconds(1));
  EXPECT_TRUE(has(shard.take(leaf), control("CREDIT", 600, "S.>")));
}

TEST_F(LeafCredit, a_leaf_node_without_credit_is_paused_only_when_the_queues_are_full) {
  join(false);
  EXPECT_EQ(shard.send(leaf, control("ASK", 0, "S.>")), "");
  shard.stall_disk(true);
  const int sent = send_until_paused(leaf, bulk("LMSG", "S.a", 10), 200);
  EXPECT_GT(sent, 50);
  EXPECT_LT(sent, 200);
}

TEST_F(LeafCredit, probes_cannot_fill_the_memory) {
  join(true);
  shard.stall_disk(true);
  send_until_paused(leaf, bulk("LMSG", "S.a", 10), 25);
  const std::string probe = control("PROBE", 1, "S." + std::string(1000, 'a'));
  EXPECT_GT(count_of(shard.send(leaf, repeated(probe, 1000)), "CREDIT"), 700U);
}

TEST_F(LeafCredit, only_the_publisher_to_the_other_ends_stream_waits_for_credit) {
  join(true);
  shard.send(leaf, "LS+ far.>\r\nLS+ core\r\n");
  const int publisher = shard.connect();
  shard.send(publisher, bulk("PUB", "far.a", 5) + bulk("PUB", "core", 5));
  EXPECT_TRUE(has(shard.take(leaf), control("ASK", 0, "far.>")));
  shard.send(leaf, control("STREAM", 1, "far.>") + control("STREAM", 0, "core"));
  EXPECT_EQ(send_until_paused(publisher, bulk("PUB", "core", 1), 60), 60);
  EXPECT_LT(send_until_paused(publisher, bulk("PUB", "far.a", 1), 60), 45);
  stage.send("PUB core 4\r\nbeat\r\n");
  const std::string forwarded = shard.take(leaf);
  EXPECT_TRUE(has(forwarded, "$NRG.FLOW.PROBE"));
  EXPECT_TRUE(forwarded.ends_with("beat\r\n"));
  shard.send(leaf, control("CREDIT", 1000, "far.>"));
  shard.advance(milliseconds(1));
  EXPECT_FALSE(shard.is_paused(publisher));
}

TEST_F(LeafCredit, a_publisher_waits_for_a_slow_site_but_not_for_a_dead_one) {
  join(true);
  shard.send(leaf, "INFO {\"rubus_paths\":true}\r\nLS+ far.>\r\n");
  const int publisher = shard.connect();
  shard.send(publisher, bulk("PUB", "far.a", 5));
  shard.send(leaf, control("STREAM", 1, "far.>"));
  for (int second = 0; second < 10; ++second) {
    shard.send(leaf, "PING\r\n");
    shard.advance(seconds(1));
  }
  EXPECT_LT(send_until_paused(publisher, bulk("PUB", "far.a", 1), 60), 45);
  for (int second = 0; second < 7; ++second) {
    shard.advance(seconds(1));
  }
  EXPECT_EQ(send_until_paused(publisher, bulk("PUB", "far.a", 1), 60), 60);
  shard.send(leaf, "PING\r\n");
  EXPECT_LT(send_until_paused(publisher, bulk("PUB", "far.a", 1), 60), 45);
}

TEST_F(LeafCredit, a_flood_does_not_end_the_connection_of_a_paused_site) {
  join(true);
  shard.send(leaf, "INFO {\"rubus_paths\":true}\r\nLS+ far.>\r\n");
  const int publisher = shard.connect();
  shard.send(publisher, bulk("PUB", "far.a", 5));
  shard.send(leaf, control("STREAM", 1, "far.>"));
  for (int second = 0; second < 7; ++second) {
    shard.advance(seconds(1));
  }
  shard.stop_reading(leaf);
  EXPECT_LT(send_until_paused(publisher, bulk("PUB", "far.a", 10), 300), 300);
  shard.advance(milliseconds(500));  // longer than the stall of a fast producer
  EXPECT_TRUE(shard.is_paused(publisher));
  EXPECT_FALSE(shard.is_closed(leaf));
}

TEST_F(LeafCredit, a_hub_pings_only_while_the_leaf_nodes_pings_wait_behind_a_backlog) {
  join(true);
  shard.send(leaf, "INFO {\"rubus_paths\":true}\r\n");
  const auto count_pings = [this](std::string_view input) {
    std::string output;
    for (int tenth = 0; tenth < 100; ++tenth) {
      shard.advance(milliseconds(100));
      output += shard.take(leaf);
      output += shard.send(leaf, input);
    }
    return count_of(output, "PING");
  };
  EXPECT_LE(count_pings("PING\r\n"), 1U);  // the first keep-alive
  EXPECT_GE(count_pings("LMSG backlog 1\r\nx\r\n"), 4U);
}

// ---- acknowledgements of a paused connection ----------------------------------------------------

class PausedWorker : public LeafCredit {
 protected:
  // A worker that holds one message of the consumer C, and waits for the next.
  int start_worker() { return start_worker(shard.connect()); }
  int start_worker(int worker) {
    stage.ask("$JS.API.CONSUMER.CREATE.S.C",
              R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
              R"("ack_wait":1000000000}})");
    stage.ask("S.a", "x");
    shard.send_only(worker, "SUB work 1\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.C work 1\r\n9\r\n");
    shard.advance(milliseconds(900));
    EXPECT_EQ(deliveries(worker), 1U);
    return worker;
  }
  // The leaf node's stream returns no credit.
  void pause(int connection) {
    shard.send(leaf, "LS+ far.>\r\n");
    shard.send(connection, bulk("PUB", "far.a", 5));
    shard.send(leaf, control("STREAM", 1, "far.>"));
    shard.send_only(connection, bulk("PUB", "far.a", 50) + bulk("PUB", "far.a", 40));
    ASSERT_TRUE(shard.is_paused(connection));
  }
  std::size_t deliveries(int worker) { return count_of(shard.take(worker), "$JS.ACK."); }
};

TEST_F(PausedWorker, gets_no_redelivery_while_its_acknowledgement_is_unread) {
  join(true);
  const int worker = start_worker();
  pause(worker);
  shard.send_only(worker, "PUB $JS.ACK.S.C.1.1.1.1.0 0\r\n\r\n");
  shard.advance(seconds(8));
  shard.send(leaf, control("CREDIT", 100'000, "far.>") + control("STREAM", 0, "far.>"));
  shard.advance(seconds(5));
  EXPECT_EQ(deliveries(worker), 0U);
  EXPECT_TRUE(has(stage.answer("$JS.API.CONSUMER.INFO.S.C", ""), R"("num_ack_pending":0)"));
}

TEST_F(PausedWorker, is_protected_after_pulls_from_many_other_consumers) {
  join(true);
  const int worker = shard.connect();
  for (int number = 0; number < 600; ++number) {
    shard.send(worker, "PUB $JS.API.CONSUMER.MSG.NEXT.S.GONE" + std::to_string(number) +
                           " work 1\r\n1\r\n");
  }
  pause(start_worker(worker));
  shard.advance(seconds(8));
  EXPECT_EQ(deliveries(worker), 0U);
}

TEST_F(PausedWorker, postpones_a_timeout_by_thirty_seconds_at_most) {
  join(true);
  const int worker = start_worker();
  pause(worker);
  shard.advance(seconds(30));
  EXPECT_EQ(deliveries(worker), 0U);
  shard.advance(seconds(1));
  EXPECT_TRUE(shard.is_paused(worker));
  EXPECT_EQ(deliveries(worker), 1U);
}

TEST_F(PausedWorker, does_not_delay_the_redeliveries_of_other_clients) {
  join(true);
  const int worker = start_worker();
  pause(shard.connect());
  shard.advance(milliseconds(200));
  EXPECT_EQ(deliveries(worker), 1U);
}

TEST_F(PausedWorker, keeps_the_idle_consumers_that_it_has_created_or_polled) {
  join(true);
  const auto body = [](const std::string& name) {
    return R"({"stream_name":"S","config":{"name":")" + name +
           R"(","ack_policy":"none","inactive_threshold":3000000000}})";
  };
  stage.ask("$JS.API.CONSUMER.CREATE.S.POLLED", body("POLLED"));
  stage.ask("$JS.API.CONSUMER.CREATE.S.OTHER", body("OTHER"));
  const int worker = shard.connect();
  shard.send(worker, "PUB $JS.API.CONSUMER.CREATE.S.NEW work " +
                         std::to_string(body("NEW").size()) + "\r\n" + body("NEW") +
                         "\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.POLLED work 16\r\n"
                         "{\"no_wait\":true}\r\n");
  pause(worker);
  shard.advance(seconds(8));
  EXPECT_TRUE(has(stage.answer("$JS.API.CONSUMER.NAMES.S", ""), R"(["NEW","POLLED"])"));
  shard.send(leaf, control("CREDIT", 100'000, "far.>") + control("STREAM", 0, "far.>"));
  shard.advance(seconds(2));
  EXPECT_TRUE(has(stage.answer("$JS.API.CONSUMER.NAMES.S", ""), R"("total":0)"));
}

TEST_F(PausedWorker, does_not_affect_a_consumer_with_the_name_of_one_in_another_domain) {
  join(true);
  const int worker = start_worker();
  const int other = shard.connect();
  shard.send_only(other, "PUB $JS.far.API.CONSUMER.MSG.NEXT.S.C reply 0\r\n\r\n");
  pause(other);
  shard.advance(milliseconds(200));
  EXPECT_EQ(deliveries(worker), 1U);
}

TEST_F(PausedWorker, shares_a_limited_round_of_notices_with_other_connections) {
  join(true);
  shard.send(leaf, "LS+ $JS.ACK.>\r\n");
  const auto pull = [this](int client, const std::string& consumer) {
    shard.send(client, "PUB $JS.API.CONSUMER.MSG.NEXT.FAR." + consumer + " reply 0\r\n\r\n");
    shard.advance(milliseconds(1));
  };
  std::vector<int> clients;
  for (const char* const name : {"A", "B", "C", "D"}) {
    clients.push_back(shard.connect());
    for (int number = 0; number < 300; ++number) {
      pull(clients.back(), name + std::to_string(number));
    }
  }
  for (const int client : clients) {
    pause(client);
  }
  shard.take(leaf);
  shard.advance(milliseconds(200));
  const std::string notices = shard.take(leaf);
  EXPECT_EQ(count_of(notices, "+PAUSED"), 512U);
  EXPECT_TRUE(has(notices, "FAR.A299.") && has(notices, "FAR.D299."));
}

TEST_F(PausedWorker, stops_postponing_timeouts_when_it_may_no_longer_acknowledge) {
  stage.add_stream("S");
  const int worker = start_worker();
  Options options = hub();
  options.authorization.users.front().permissions.emplace().publish_deny = {"$JS.ACK.>"};
  shard.reload(options);
  connect_leaf(true);
  pause(worker);
  shard.advance(milliseconds(200));
  EXPECT_EQ(deliveries(worker), 1U);
}

TEST_F(PausedWorker, is_reported_to_a_consumer_on_another_server) {
  join(true);
  shard.send(leaf, "LS+ $JS.ACK.>\r\nLMSG inbox.w $JS.ACK.FAR.C.1.7.7.1.0@far.a 1\r\nx\r\n");
  pause(stage.client);
  EXPECT_TRUE(has(shard.take(leaf), "LMSG $JS.ACK.FAR.C.0.0.0.0.0 7\r\n+PAUSED\r\n"));
}

}  // namespace
}  // namespace rubus::test
