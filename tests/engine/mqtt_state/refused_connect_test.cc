// A CONNECT that the server refuses leaves the session of its client id as it was.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/engine/has.h"
#include "tests/engine/mqtt_state/mqtt_sessions.h"

namespace rubus::test {
namespace {

class RefusedConnect : public MqttSessions {
 protected:
  static std::string property(char id, std::size_t value) { return id + word(0) + word(value); }
  static std::string block(const std::string& properties) {
    return static_cast<char>(properties.size()) + properties;
  }
  // MQTT 5, without Clean Start. The will has a delay of 10 s. Sets `greeting`.
  int connect_device(const std::string& properties) {
    const int client = stage->shard.open_peer(ConnectionKind::mqtt, {});
    const std::string will = block(property('\x18', 10)) + text("T/status") + text("offline");
    greeting = send(client, packet(0x10, text("MQTT") + word(0x504) + word(0) + block(properties) +
                                             text("device") + will));
    return client;
  }
  // The device has three subscriptions and a queued command, and may now have only two.
  void leave_and_lower_the_limit() {
    const int device = connect_device(an_hour);
    send(device, packet(0x82, word(1) + block("") + text("C/a") + "\1" + text("C/b") + "\1" +
                                  text("C/c") + "\1"));
    stage->shard.hang_up(device);
    send(connect_clean("hub"), publish(qos1, 1, "open", "C/a"));
    set_subscriptions_max(2);
  }
  void set_subscriptions_max(std::int64_t most) {
    options.limits.max_subscriptions = most;
    stage->shard.reload(options);
  }
  void expect_refusal(const std::string& properties) {
    EXPECT_TRUE(stage->shard.is_closed(connect_device(properties)));
  }

  const std::string an_hour = property('\x11', 3600);
};

TEST_F(RefusedConnect, keeps_the_expiry_and_the_queue) {
  leave_and_lower_the_limit();
  expect_refusal("");  // it asks for a session that ends with the connection
  stage->shard.advance(seconds(5));
  set_subscriptions_max(3);
  connect_device(an_hour);
  EXPECT_TRUE(has(greeting, "open"));
}

TEST_F(RefusedConnect, neither_cancels_nor_postpones_a_delayed_will) {
  const int watcher = clean_subscriber("watcher");
  leave_and_lower_the_limit();
  for (int attempt = 0; attempt < 2; ++attempt) {
    expect_refusal(an_hour);
    EXPECT_EQ(wait(watcher, seconds(3)), "");
  }
  expect_refusal(an_hour);
  EXPECT_EQ(count_of(wait(watcher, milliseconds(4500)), "offline"), 1U);
}

TEST_F(RefusedConnect, evicts_no_client_if_its_connack_is_too_large) {
  const int first = connect_device(an_hour);
  expect_refusal(an_hour + property('\x27', 8));
  EXPECT_FALSE(stage->shard.is_closed(first));
}

}  // namespace
}  // namespace rubus::test
