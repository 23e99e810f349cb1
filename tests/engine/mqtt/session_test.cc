// What tests/mqtt cannot arrange from outside: exact timing, pending jobs and a small budget.
#include <gtest/gtest.h>

#include "engine/mqtt/pending_subjects.h"
#include "tests/engine/has.h"
#include "tests/engine/mqtt/packets.h"
#include "tests/engine/shard_harness.h"

namespace rubus::test::mqtt5 {
namespace {

Options broker_options() { return with_mqtt(ShardHarness::default_options()); }

User& add_user(Options& options, const std::string& name) {
  User& user = options.authorization.users.emplace_back();
  user.name = user.password = name;
  return user;
}

class Broker : public ShardHarness {
 public:
  explicit Broker(const Options& options = broker_options()) : ShardHarness(options) {
    advance(seconds(1));
  }

  std::string ask(int client, std::string_view bytes) {
    send_only(client, bytes);
    advance(milliseconds(50));
    return take(client);
  }
  int join(std::string_view id, std::string_view properties = {}) {
    const int client = open_peer(ConnectionKind::mqtt, {});
    send_only(client, mqtt5::connect(id, properties));
    advance(seconds(1));
    EXPECT_EQ(take(client).substr(2, 2), two_bytes(0));
    return client;
  }
  // The reason code of the DISCONNECT that the client received, or -1.
  int disconnect_code(int client) {
    const std::string bytes = take(client);
    return is_closed(client) && bytes.starts_with('\xE0') ? static_cast<unsigned char>(bytes[2])
                                                          : -1;
  }
};

TEST(MqttSession, requests_and_replies_cross_protocols) {
  Broker broker;
  const int nats = broker.connect(R"({"verbose":false,"headers":true})");
  const int client = broker.join("a");
  broker.send(nats, "SUB ask.* 1\r\n");
  EXPECT_EQ(broker.ask(client, subscribe("re ply", 1)), suback(1));
  broker.ask(client, publish("ask/a.b", "hi", 0, '\x08' + text("re ply")));
  EXPECT_EQ(broker.take(nats),
            "HMSG ask.a//b 1 re/%20ply 25 27\r\nNATS/1.0\r\nNmqtt-Pub:0\r\n\r\nhi\r\n");
  broker.send(nats, "HPUB re/%20ply x.y 18 20\r\nNATS/1.0\r\nk: v\r\n\r\nho\r\n");
  EXPECT_EQ(broker.take(client),
            publish("re ply", "ho", 0, user_property("k", "v") + '\x08' + text("x/y")));
}

TEST(MqttSession, an_imported_message_arrives_once_for_overlapping_filters) {
  Options options = broker_options();
  options.accounts.resize(2);
  options.accounts[0].name = add_user(options, "a").account = "A";
  options.accounts[0].jetstream.emplace();
  options.accounts[0].stream_imports.push_back({"B", "out.*", "in.*"});
  options.accounts[1].name = add_user(options, "b").account = "B";
  options.accounts[1].stream_exports.emplace_back().subject = "out.*";
  Broker broker(options);
  const int client = broker.join("a");
  broker.ask(client, subscribe("in/+", 0, "\x0B\x01") + subscribe("in/#", 0, "\x0B\x02"));
  const std::string payload(5000, 'p');
  broker.send(broker.connect(R"({"user":"b","pass":"b"})"),
              "PUB out.x 5000\r\n" + payload + "\r\n");
  const std::string received = broker.take(client);
  EXPECT_TRUE(received == publish("in/x", payload, 0, "\x0B\x01\x0B\x02") ||
              received == publish("in/x", payload, 0, "\x0B\x02\x0B\x01"));
}

TEST(MqttSession, input_waits_for_a_slow_password_check) {
  Options options = broker_options();
  add_user(options, "a").password = "$2a$11$" + std::string(53, 'a');
  for (const bool is_accepted : {false, true}) {
    Broker broker(options);
    const int client = broker.open_peer(ConnectionKind::mqtt, {});
    EXPECT_EQ(broker.ask(client, connect("a") + subscribe("t")), "");
    EXPECT_TRUE(broker.is_paused(client));
    ASSERT_TRUE(broker.finish_job(is_accepted));
    broker.advance(seconds(1));
    EXPECT_EQ(broker.take(client).ends_with(suback(0)), is_accepted);
    EXPECT_EQ(broker.is_closed(client), !is_accepted);
  }
}

TEST(MqttSession, a_new_hash_ends_the_connection_before_it_gains_a_right) {
  Options options = broker_options();
  add_user(options, "a");
  Broker broker(options);
  const int client = broker.join("a");
  options.authorization.users[0].password = "$2a$11$" + std::string(53, 'a');
  broker.reload(options);
  EXPECT_EQ(broker.disconnect_code(client), 0x87);
}

TEST(MqttSession, an_open_server_waits_thirty_seconds_for_connect) {
  Broker broker;
  const int client = broker.open_peer(ConnectionKind::mqtt, {});
  broker.advance(seconds(29));
  EXPECT_FALSE(broker.is_closed(client));
  broker.advance(seconds(1));
  EXPECT_TRUE(broker.is_closed(client));
}

TEST(MqttSession, a_subscription_follows_a_retained_message_without_a_pause) {
  Broker broker;
  const std::string retained = '\x31' + publish("t", "on").substr(1);
  EXPECT_EQ(broker.ask(broker.join("a"), retained + subscribe("t")), suback(0) + retained);
}

TEST(MqttSession, subscription_changes_do_not_overtake_earlier_messages) {
  Broker broker;
  const int client = broker.join("a");
  const std::string unsubscribe = packet(0xA2, two_bytes(1) + '\0' + text("t"));
  const std::string unsuback = packet(0xB0, two_bytes(1) + two_bytes(0));
  EXPECT_EQ(broker.ask(client, publish("t", "1", 1) + subscribe("t")), puback(1) + suback(0));
  EXPECT_EQ(broker.ask(client, publish("t", "2", 2) + unsubscribe),
            publish("t", "2") + puback(2) + unsuback);
}

std::string retain(std::string_view value) { return '\x31' + publish("t", value).substr(1); }

TEST(MqttSession, a_stop_keeps_the_packets_behind_a_waiting_subscription) {
  Broker broker;
  const int client = broker.join("a");
  broker.stall_disk(true);
  broker.ask(client, retain("online") + subscribe("t"));
  ASSERT_FALSE(broker.is_paused(client));
  broker.ask(client, retain("asleep"));
  broker.step({ShutdownRequested{}});
  broker.stall_disk(false);
  broker.step({});
  broker.advance(seconds(3));
  ASSERT_TRUE(broker.is_finished());
  broker.disk()->kill_process();
  ShardHarness next(broker_options(), 2, broker.disk());
  next.set_clock_error(seconds(10));
  next.advance(seconds(1));
  const int reader = next.open_peer(ConnectionKind::mqtt, {});
  next.send_only(reader, connect("b") + subscribe("t"));
  next.advance(seconds(1));
  const std::string received = next.take(reader);
  EXPECT_TRUE(received.ends_with(retain("asleep"))) << testing::PrintToString(received);
}

TEST(MqttSession, it_reads_only_a_little_past_a_waiting_subscription) {
  Broker broker;
  const int client = broker.join("a");
  broker.stall_disk(true);
  broker.ask(client, retain("on") + subscribe("t"));
  const std::string large = publish("t", std::string(20'000, 'x'));
  broker.ask(client, large);
  EXPECT_TRUE(broker.is_paused(client));
  broker.stall_disk(false);
  broker.step({});
  broker.advance(seconds(1));
  EXPECT_NE(broker.take(client).find(large), std::string::npos);
  EXPECT_FALSE(broker.is_paused(client));
}

TEST(MqttSession, a_subscription_waits_only_for_messages_that_it_may_match) {
  const BlockPool pool;
  MemoryBudget budget(pool);
  mqtt::PendingSubjects pending(budget);
  const auto waits = [&pending](const char* filter) {
    const std::string bytes = subscribe(filter);
    return pending.may_match({0x82, std::string_view(bytes).substr(2)}, mqtt::Version::v5);
  };
  pending.add("lamp.config");
  pending.add("door");
  for (const char* const filter : {"lamp/config", "+/config", "door/#", "$share/g/door", "#"}) {
    EXPECT_TRUE(waits(filter)) << filter;
  }
  EXPECT_FALSE(waits("lamp/set"));
  pending.add(std::string(9000, 'x'));
  EXPECT_TRUE(waits("lamp/set"));
  pending.clear();
  pending.add("door");
  EXPECT_FALSE(waits("lamp/#"));
}

TEST(MqttSession, a_large_response_follows_its_suback) {
  Broker broker;
  const std::string response = publish("t", std::string(100'000, 'x'));
  EXPECT_TRUE(broker.ask(broker.join("a"), subscribe("t") + response) == suback(0) + response);
}

TEST(MqttSession, retained_messages_flow_while_a_client_keeps_subscribing) {
  Broker broker;
  const int client = broker.join("a");
  constexpr std::size_t count = 1000;
  const std::string payload(1000, 'r');
  for (std::size_t at = 0; at < count; ++at) {
    broker.send_only(client, packet(0x31, text("r/" + std::to_string(at)) + '\0' + payload));
  }
  broker.advance(seconds(1));
  broker.send_only(client, subscribe("r/#"));
  std::size_t received = 0;
  for (int round = 0; round < 100; ++round) {
    broker.send_only(client, subscribe("t") + publish("t", "echo"));
    broker.advance(milliseconds(4));
    received += broker.take(client).size();
  }
  EXPECT_GT(received, count * payload.size());
}

TEST(MqttSession, a_mosquitto_bridge_gets_retain_flags_but_not_its_own_messages) {
  for (const std::string& protocol : {text("MQIsdp") + '\x83', text("MQTT") + '\x84'}) {
    Broker broker;
    const int other = broker.join("a");
    const int bridge = broker.open_peer(ConnectionKind::mqtt, {});
    EXPECT_EQ(broker.ask(bridge, packet(0x10, protocol + '\x02' + two_bytes(0) + text("b"))),
              packet(0x20, two_bytes(0)));
    broker.ask(bridge, packet(0x82, two_bytes(1) + text("#") + '\0'));
    EXPECT_EQ(broker.ask(bridge, packet(0x30, text("t") + "own")), "");
    broker.ask(other, packet(0x31, text("t") + '\0' + "kept"));
    EXPECT_EQ(broker.take(bridge), packet(0x31, text("t") + "kept"));
  }
}

TEST(MqttSession, refusals_keep_their_place_among_acknowledgements) {
  Broker broker;
  const int client = broker.join("a", two_bytes(0x1700));  // no reason strings
  std::string sent;
  std::string expected;
  for (std::size_t id = 1; id <= 100; ++id) {
    const bool is_denied = id % 40 != 1;
    sent += publish(is_denied ? "$MQTT/x" : "t", "", id);
    expected += is_denied ? packet(0x40, two_bytes(id) + two_bytes(0x8700)) : puback(id);
  }
  EXPECT_EQ(broker.ask(client, sent), expected);
  EXPECT_FALSE(broker.is_paused(client));
}

TEST(MqttSession, a_reload_applies_permissions_and_removes_users) {
  Options options = broker_options();
  add_user(options, "nats");
  User& user = add_user(options, "a");
  Broker broker(options);
  const int nats = broker.connect(R"({"user":"nats","pass":"nats"})");
  const int client = broker.join("a");
  broker.ask(client, subscribe("secret") + subscribe("#"));
  user.permissions.emplace().subscribe_deny = {"secret"};
  broker.reload(options);
  broker.send(nats, "PUB secret 0\r\n\r\nPUB open 0\r\n\r\n");
  EXPECT_EQ(broker.ask(client, subscribe("secret")), publish("open", "") + suback(0x87));
  options.authorization.users.pop_back();
  broker.reload(options);
  EXPECT_EQ(broker.disconnect_code(client), 0x87);
}

Options importing_options(bool is_denied, bool has_second_import) {
  Options options = broker_options();
  options.accounts.resize(2);
  User& user = add_user(options, "a");
  options.accounts[0].name = user.account = "A";
  if (is_denied) {
    user.permissions.emplace().subscribe_allow = {"other"};
  }
  options.accounts[0].jetstream.emplace();
  options.accounts[0].stream_imports.push_back({"B", "t.>", ""});
  if (has_second_import) {
    options.accounts[0].stream_imports.push_back({"B", "z", ""});
  }
  options.accounts[1].name = add_user(options, "b").account = "B";
  options.accounts[1].stream_exports.emplace_back().subject = ">";
  return options;
}

// Each pair of bits in `history` is the configuration after one reload.
TEST(MqttSession, a_filter_gets_one_copy_or_none_after_any_changes_of_permissions_and_imports) {
  for (unsigned history = 0; history < 64; ++history) {
    SCOPED_TRACE(history);
    Broker broker(importing_options(false, false));
    const int exporter =
        broker.connect(R"({"user":"b","pass":"b","headers":true,"no_responders":true})");
    broker.send(exporter, "SUB reply 1\r\n");
    const int client = broker.join("a");
    broker.ask(client, subscribe("t/1") + subscribe("other") + subscribe("t/2/#"));
    for (const unsigned state : {history, history >> 2U, history >> 4U}) {
      const bool is_denied = (state & 1U) != 0;
      broker.reload(importing_options(is_denied, (state & 2U) != 0));
      broker.send(exporter, "PUB t.1 1\r\nx\r\nPUB t.2.3 1\r\ny\r\n");
      EXPECT_EQ(broker.take(client), is_denied ? "" : publish("t/1", "x") + publish("t/2/3", "y"));
    }
    broker.hang_up(client);
    EXPECT_TRUE(has(broker.send(exporter, "PUB t.1 reply 1\r\nx\r\n"), "NATS/1.0 503"));
  }
}

TEST(MqttSession, a_subscription_works_again_when_its_permission_returns) {
  Options options = broker_options();
  add_user(options, "nats");
  User& user = add_user(options, "a");
  Broker broker(options);
  const int nats = broker.connect(R"({"user":"nats","pass":"nats"})");
  const int client = broker.join("a");
  broker.ask(client, subscribe("t"));
  user.permissions.emplace().subscribe_allow = {"other"};
  broker.reload(options);
  broker.send(nats, "PUB t 1\r\n1\r\n");
  user.permissions.reset();
  broker.reload(options);
  broker.send(nats, "PUB t 1\r\n2\r\n");
  EXPECT_EQ(broker.take(client), publish("t", "2"));
}

TEST(MqttSession, max_keepalive_closes_a_silent_client_after_one_and_a_half_intervals) {
  Options options = broker_options();
  options.mqtt.max_keepalive = seconds(10);
  Broker broker(options);
  const int client = broker.join("a");
  EXPECT_EQ(broker.send(client, packet(0xC0, "")), packet(0xD0, ""));
  broker.advance(milliseconds(14'999));
  EXPECT_FALSE(broker.is_closed(client));
  broker.advance(milliseconds(1));
  EXPECT_EQ(broker.disconnect_code(client), 0x8D);
}

TEST(MqttSession, a_slow_upload_renews_the_keep_alive_but_a_trickle_does_not) {
  Options options = broker_options();
  options.mqtt.max_keepalive = seconds(10);
  Broker broker(options);
  const int camera = broker.join("camera");
  const int stuck = broker.join("stuck");
  const std::string bytes = publish("t", std::string(6000, 'x'), 1);
  for (std::size_t piece = 0; piece * 100 < bytes.size(); ++piece) {
    broker.send_only(camera, bytes.substr(piece * 100, 100));
    if (!broker.is_closed(stuck)) {
      broker.send_only(stuck, bytes.substr(piece, 1));
    }
    broker.advance(seconds(1));
  }
  EXPECT_EQ(broker.take(camera), puback(1));
  EXPECT_EQ(broker.disconnect_code(stuck), 0x8D);
}

TEST(MqttSession, messages_age_while_they_wait_for_the_window) {
  Broker broker;
  const int client = broker.join("a", receive_maximum(1));
  broker.ask(client, subscribe("t", 1));
  broker.ask(broker.join("b"), publish("t", "1", 1) + publish("t", "2", 2, expiry(2)) +
                                   publish("t", "3", 3, expiry(10)) + publish("t", "4"));
  broker.advance(seconds(3));
  EXPECT_EQ(broker.take(client), publish("t", "1", 1));
  EXPECT_EQ(broker.ask(client, puback(1)), publish("t", "3", 2, expiry(7)) + publish("t", "4"));
}

TEST(MqttSession, a_client_that_never_acknowledges_is_closed_and_its_publisher_is_not) {
  Options options = broker_options();
  options.memory_budget = 16 << 20;
  Broker broker(options);
  const int client = broker.join("a", receive_maximum(1));
  const int publisher = broker.join("b");
  broker.ask(client, subscribe("t", 1));
  std::size_t id = 1;
  for (; !broker.is_closed(client) && id < 200; ++id) {
    broker.take(client);
    ASSERT_EQ(broker.ask(publisher, publish("t", std::string(20'000, 'p'), id)), puback(id));
  }
  EXPECT_GT(id, 100U) << "an eighth of the budget may wait";
  EXPECT_EQ(broker.disconnect_code(client), 0x97);
  EXPECT_TRUE(has(broker.ask_monitor("/connz", "mqtt_client=b").body, "\"stalls\""));
}

TEST(MqttSession, each_limit_has_its_reason_code) {
  Options options = broker_options();
  options.limits.max_connections = options.limits.max_subscriptions = 1;
  options.limits.max_payload = 8000;
  Broker broker(options);
  const std::string long_topic(4097, 't');
  int client = broker.join("a");
  EXPECT_EQ(broker.ask(client, subscribe(long_topic) + subscribe("a/#") + subscribe("b")),
            suback(0x8F) + suback(0) + suback(0x97));
  EXPECT_EQ(broker.ask(broker.open_peer(ConnectionKind::mqtt, {}), connect("b")), "");  // ADR 176
  broker.send_only(client, publish(long_topic, ""));
  EXPECT_EQ(broker.disconnect_code(client), 0x90);
  client = broker.join("a");
  broker.send_only(client, publish("t", std::string(8000, 'p')).substr(0, 3));
  EXPECT_EQ(broker.disconnect_code(client), 0x95);
}

TEST(MqttSession, monitoring_shows_clients_and_skipped_messages) {
  Broker broker;
  const int client = broker.join("a\"b");
  broker.join("other");
  broker.ask(client, subscribe("#"));
  broker.send(broker.connect(), "PUB c++ 0\r\n\r\n");
  EXPECT_EQ(broker.take(client), "");
  const std::string connz = broker.ask_monitor("/connz", "mqtt_client=a%22b").body;
  for (const char* const part :
       {R"("type": "mqtt")", R"("mqtt_client": "a\"b")", R"("num_connections": 1)"}) {
    EXPECT_TRUE(has(connz, part)) << connz;
  }
  EXPECT_TRUE(has(broker.ask_monitor("/varz", "").body, R"("max_topic_alias": 64)"));
  const std::string metrics = broker.ask_monitor("/metrics", "").body;
  EXPECT_TRUE(has(metrics, "rubus_mqtt_connections{server_id=\"NTEST\"} 2\n"));
  EXPECT_TRUE(has(metrics, "{reason=\"invalid_topic\",server_id=\"NTEST\"} 1\n"));
}

}  // namespace
}  // namespace rubus::test::mqtt5
