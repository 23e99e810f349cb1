#include <gtest/gtest.h>

#include <map>

#include "engine/mqtt/message_headers.h"
#include "engine/routing/mqtt_topic.h"
#include "tests/engine/mqtt/packets.h"

namespace rubus::test::mqtt5 {
namespace {

TEST(MqttTopic, maps_like_nats_server_and_escapes_the_rest) {
  const std::map<std::string, std::string> subjects = {
      {"a/b", "a.b"},     {"/a", "/.a"},       {"a/", "a./"},     {"a//b", "a./.b"},
      {"/", "/./"},       {"a.b", "a//b"},     {"a./b", "a//.b"}, {"a/.b", "a.//b"},
      {"a*/>b", "a*.>b"}, {"Küche", "Küche"},  {"a b", "a/%20b"}, {"*/>", "/%2A./%3E"},
      {".%20", "//%20"},  {"\r\n", "/%0D/%0A"}};
  std::string mapped;
  for (const auto& [topic, subject] : subjects) {
    EXPECT_TRUE(mqtt::topic_to_subject(topic, mapped));
    EXPECT_EQ(mapped, subject);
    EXPECT_TRUE(mqtt::subject_to_topic(subject, mapped));
    EXPECT_EQ(mapped, topic);
  }
}

TEST(MqttTopic, has_no_second_subject) {
  std::string mapped;
  for (const char* const alias : {"home.do/or", "home.door/", "/home.door", "home..door", "home.*",
                                  "home.>", "a.///", "a/%2F", "a\x01"}) {
    EXPECT_FALSE(mqtt::subject_to_topic(alias, mapped)) << alias;
  }
}

TEST(MqttTopic, refuses_what_the_standard_forbids) {
  std::string mapped;
  for (const char* const topic : {"", "a/+", "a#", "\xC0\x80", "\xED\xA0\x80", "\xFF"}) {
    EXPECT_FALSE(mqtt::topic_to_subject(topic, mapped)) << topic;
  }
  for (const char* const subject : {"/", "a.+", "#", "a/%00", "\xFF"}) {
    EXPECT_FALSE(mqtt::subject_to_topic(subject, mapped)) << subject;
  }
  EXPECT_FALSE(mqtt::subject_to_topic(std::string(65'536, 'a'), mapped));
  for (const char* const filter :
       {"", "a+", "#/a", "a#", "$share/g", "$share/g/", "$share//a", "$share/+/a"}) {
    EXPECT_FALSE(mqtt::parse_filter(filter).has_value()) << filter;
  }
}

TEST(MqttFramer, holds_only_what_has_arrived) {
  BlockPool pool;
  mqtt::PacketFramer framer(pool);
  framer.feed(Slice::copy_of(pool, "\x30\xFF\xFF\xFF\x7Fxyz"));
  EXPECT_EQ(framer.next(mqtt::packet_bytes_max), mqtt::Framing::need_more);
  framer.release();
  EXPECT_EQ(framer.missing_bytes(), 268'435'452U);
  EXPECT_EQ(pool.bytes_in_use(), BlockPool::class_bytes_min);
}

TEST(MqttFramer, refuses_a_length_before_the_body_arrives) {
  BlockPool pool;
  const auto frame = [&pool](const std::string& length) {
    mqtt::PacketFramer framer(pool);
    framer.feed(Slice::copy_of(pool, char{0x30} + length));
    return framer.next(10);
  };
  EXPECT_EQ(frame("\x08"), mqtt::Framing::need_more);
  EXPECT_EQ(frame("\x09"), mqtt::Framing::too_large);
  EXPECT_EQ(frame("\x80\x80\x80\x80"), mqtt::Framing::malformed_length);
  EXPECT_EQ(frame(two_bytes(0x8100)), mqtt::Framing::need_more);  // padded, as MQTT 3.1.1 allows
}

TEST(MqttHeaders, user_properties_cannot_forge_headers) {
  const std::string properties = user_property("unit", "°C") + user_property("a", "\r\nb:c") +
                                 user_property("Nmqtt-Stored", "x") +
                                 user_property("nats-trace-dest", "y") + expiry(9);
  std::string buffer;
  EXPECT_EQ(mqtt::headers_of({"t", "", {properties}, 1, 2, true}, buffer),
            "NATS/1.0\r\nNmqtt-Pub:2\r\nNmqtt-Retain:1\r\nNmqtt-Expiry:9\r\nunit: °C\r\n"
            "Nmqtt-Property:a=%0D%0Ab:c\r\nNmqtt-Property:Nmqtt-Stored=x\r\n"
            "Nmqtt-Property:nats-trace-dest=y\r\n\r\n");
}

TEST(MqttHeaders, nats_headers_cannot_make_a_malformed_packet) {
  std::string properties;
  mqtt::append_header_properties(properties,
                                 "NATS/1.0\r\nNmqtt-Format:1\r\nNmqtt-Format:1\r\nbad: "
                                 "\xFF\r\nNmqtt-Content-Type:%00\r\nk:  v \r\n\r\n");
  EXPECT_EQ(properties, "\x01\x01" + user_property("k", "v"));
  EXPECT_EQ(mqtt::read_flags("NATS/1.0\r\nNmqtt-Pub:3\r\n\r\n").qos, 0);
}

}  // namespace
}  // namespace rubus::test::mqtt5
