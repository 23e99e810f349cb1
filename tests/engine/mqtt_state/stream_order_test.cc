// QoS 0 messages beside the QoS 1 messages that a user's stream stores.
#include "tests/engine/mqtt_state/mqtt_sessions.h"

namespace rubus::test {
namespace {

TEST_F(MqttSessions, TheLastMessagesOfAClosedConnectionKeepTheirOrderInAStream) {
  stage->add_stream("T");
  send(connect_clean("p"),
       publish(retain, 0, "a", "T/first") + publish(qos1, 1, "b", "T/second") + packet(0xE0, ""));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.MSG.GET.T", R"({"seq":1})"), "T.first"));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.MSG.GET.T", R"({"seq":2})"), "T.second"));
}

TEST_F(MqttSessions, AQos0MessageFollowsThoseOfTheClientsPreviousConnection) {
  stage->add_stream("T");
  const int first = connect_clean("p");
  const int second = stage->shard.open_peer(ConnectionKind::mqtt, {});
  std::string burst;
  for (std::size_t id = 1; id <= 5000; ++id) {  // several commits
    burst += publish(qos1, id, "");
  }
  stage->shard.send_only(first, burst + publish(0, 0, "", "T/old") + packet(0xE0, ""));
  send(second,
       packet(0x10, text("MQTT") + word(0x402) + word(0) + text("p")) + publish(0, 0, "", "T/new"));
  wait(second, seconds(1));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.MSG.GET.T", R"({"last_by_subj":"T.>"})"), "T.new"));
}

TEST_F(MqttSessions, AHungStreamDoesNotStopQos0MessagesForSubscribers) {
  stage->add_stream("S");
  const int reader = clean_subscriber("s");
  const int writer = connect_clean("p");
  stage->shard.stall_disk(true);
  send(writer, publish(qos1, 1, "a", "S/a"));
  for (int count = 0; count < 40; ++count) {
    send(writer, publish(0, 0, std::string(10'000, 'x'), "S/a"));
  }
  send(writer, publish(0, 0, "", "S/last") + publish(0, 0, "command"));
  EXPECT_EQ(wait(reader, seconds(1)), publish(0, 0, "command"));
  stage->shard.stall_disk(false);
  EXPECT_EQ(wait(writer, seconds(1)), puback(1));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.MSG.GET.S", R"({"seq":42})"), "S.last"));
}

TEST_F(MqttSessions, AQos0MessageForAHungStreamDelaysNoAcknowledgement) {
  stage->add_stream("S");
  stage->add_stream("T", R"(,"storage":"memory")");
  const int other = connect_clean("other");
  const int writer = connect_clean("p");
  stage->shard.stall_disk(true);
  EXPECT_EQ(send(other, publish(qos1, 1, "a", "S/a")), "");
  EXPECT_EQ(send(writer, publish(qos1, 1, "b") + publish(0, 0, "c", "S/a") + publish(qos1, 2, "d")),
            puback(1) + puback(2));
}

}  // namespace
}  // namespace rubus::test
