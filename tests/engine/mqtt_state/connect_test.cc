// What a CONNECT does to a stored session if the server refuses it, or admits it during an outage.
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
    greeting = send(client, packet(0x10, text("MQTT") + word(0x500 + will_flags) + word(0) +
                                             block(properties) + text("device") + will));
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
  std::size_t will_flags = 0x04;
};

TEST_F(RefusedConnect, keeps_the_expiry_and_the_queue) {
  leave_and_lower_the_limit();
  expect_refusal("");  // it asks for a session that ends with the connection
  stage->shard.advance(seconds(5));
  set_subscriptions_max(3);
  connect_device(an_hour);
  EXPECT_TRUE(has(greeting, "open"));
}

TEST_F(RefusedConnect, does_not_move_a_delayed_will) {
  const int watcher = clean_subscriber("watcher");
  leave_and_lower_the_limit();
  for (int attempt = 0; attempt < 18; ++attempt) {
    expect_refusal(an_hour);
    EXPECT_EQ(wait(watcher, milliseconds(500)), "");
  }
  EXPECT_EQ(count_of(wait(watcher, milliseconds(1500)), "offline"), 1U);
}

TEST_F(RefusedConnect, evicts_no_client_if_its_connack_is_too_large) {
  const int first = connect_device(an_hour);
  expect_refusal(an_hour + property('\x27', 8));
  EXPECT_FALSE(stage->shard.is_closed(first));
}

class Visits : public RefusedConnect {
 protected:
  // The device's connection breaks, and the disk hangs for longer than its will delay. It comes
  // back for a moment after `absence`.
  bool is_will_published_after(Duration absence) {
    const int watcher = subscriber("watcher");
    stage->shard.hang_up(connect_device(an_hour));
    stage->shard.advance(milliseconds(100));
    stage->shard.stall_disk(true);
    connect_clean("sensor");
    stage->shard.advance(absence);
    const int device = connect_device(an_hour);
    EXPECT_FALSE(greeting.empty());
    send(device, packet(0xE0, ""));
    stage->shard.advance(seconds(8));
    stage->shard.stall_disk(false);
    return has(wait(watcher, seconds(20)), "offline");
  }

  const std::string status = packet(0x31, text("T/status") + block("") + "online");
};

TEST_F(Visits, cancel_a_will_in_time) { EXPECT_FALSE(is_will_published_after(seconds(6))); }

TEST_F(Visits, leave_a_will_that_was_due) { EXPECT_TRUE(is_will_published_after(seconds(12))); }

TEST_F(Visits, date_the_will_after_their_own_status) {
  const int watcher = subscriber("watcher");
  will_flags = 0x24;  // retained
  const int first = connect_device(an_hour);
  send(first, status);
  stage->shard.hang_up(first);
  stage->shard.advance(milliseconds(100));
  stage->shard.stall_disk(true);
  connect_clean("sensor");
  stage->shard.advance(seconds(6));
  const int second = connect_device(an_hour);
  send(second, status);
  stage->shard.hang_up(second);
  stage->shard.advance(seconds(2));
  stage->shard.stall_disk(false);
  EXPECT_TRUE(has(wait(watcher, seconds(20)), "offline"));
}

// The CONNECT was submitted before the outage was noticed.
TEST_F(Visits, leave_no_session_that_the_client_took_for_an_old_one) {
  connect_clean("sensor");
  stage->shard.stall_disk(true);
  const int device = connect_device(an_hour);
  EXPECT_EQ(wait(device, seconds(5)).at(2), '\1');  // Session Present
  send(device, packet(0xE0, '\0' + block(an_hour)));
  stage->shard.stall_disk(false);
  stage->shard.advance(seconds(2));
  connect_device(an_hour);
  EXPECT_EQ(greeting.at(2), '\0');
}

TEST_F(Visits, keep_the_expiry_of_a_connect_that_was_under_way) {
  send(connect_device(property('\x11', 6)), packet(0xE0, ""));
  stage->shard.stall_disk(true);
  const int device = connect_device(an_hour);
  EXPECT_FALSE(wait(device, seconds(5)).empty());
  send(device, packet(0xE0, ""));
  stage->shard.stall_disk(false);
  stage->shard.advance(seconds(20));
  connect_device(an_hour);
  EXPECT_EQ(greeting.at(2), '\1');
}

}  // namespace
}  // namespace rubus::test
