#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <vector>

#include "engine/mqtt/message_headers.h"
#include "engine/mqtt/packet_encoder.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"
#include "tests/engine/mqtt/packets.h"

namespace rubus::test::mqtt5 {
namespace {

using Texts = std::vector<std::string>;

Texts some_of(const Texts& choices, std::size_t most) {
  return *rc::gen::container<Texts>(*rc::gen::inRange<std::size_t>(1, most + 1),
                                    rc::gen::elementOf(choices));
}

std::string joined(const Texts& parts, std::string_view separator) {
  std::string whole;
  for (const std::string& part : parts) {
    whole.append(separator).append(part);
  }
  return whole.substr(separator.size());
}

std::string awkward_text() {
  return joined(some_of({"a", "/", ".", " ", "%", "%20", "%2A", "*", ">", "\r\n", "\t", "\x7F", "ü",
                         ":", "=", "Nmqtt-"},
                        6),
                "");
}

// Section 4.7.1, level by level.
bool filter_matches(const Texts& filter, const Texts& topic) {
  for (std::size_t at = 0; at < filter.size(); ++at) {
    if (filter[at] == "#") {
      return true;
    }
    if (at == topic.size() || (filter[at] != "+" && filter[at] != topic[at])) {
      return false;
    }
  }
  return filter.size() == topic.size();
}

RC_GTEST_PROP(MqttMapping, every_topic_is_a_literal_subject_and_maps_back, ()) {
  const std::string topic = awkward_text();
  std::string subject;
  std::string back;
  RC_ASSERT(mqtt::topic_to_subject(topic, subject));
  RC_ASSERT(is_valid_literal(subject));
  RC_ASSERT(mqtt::subject_to_topic(subject, back));
  RC_ASSERT(back == topic);
}

RC_GTEST_PROP(MqttMapping, subjects_match_exactly_when_topics_do, ()) {
  const Texts topic = some_of({"", ".", "*", ">"}, 3);
  Texts filter = some_of({"", ".", "*", ">", "+", "+"}, 3);
  if (*rc::gen::arbitrary<bool>()) {
    filter.back() = "#";
  }
  std::string subject;
  RC_ASSERT(mqtt::topic_to_subject("t/" + joined(topic, "/"), subject));
  const std::string pattern =
      mqtt::parse_filter("t/" + joined(filter, "/")).value_or(mqtt::ParsedFilter()).subject;
  const bool is_match =
      subject_matches(pattern, subject) || subject_matches(mqtt::parent_subject(pattern), subject);
  RC_ASSERT(is_match == filter_matches(filter, topic));
}

RC_GTEST_PROP(MqttMapping, properties_survive_the_headers, (const std::string& correlation)) {
  const std::string name = awkward_text();
  const std::string value = awkward_text();
  const std::string properties = user_property(name, value) + '\x09' + text(correlation) +
                                 user_property("", value) + '\x03' + text(value) +
                                 user_property(name, "");
  std::string buffer;
  std::string back;
  const std::string_view headers = mqtt::headers_of({"t", "", {properties}, 0, 0, false}, buffer);
  RC_ASSERT(headers.find("\r\n\r\n") + 4 == headers.size());
  mqtt::append_header_properties(back, headers);
  RC_ASSERT(back == properties);
}

RC_GTEST_PROP(MqttCodec, publishes_survive_any_split_into_reads, ()) {
  const std::string payload(*rc::gen::element(0U, 100U, 16'360U) + *rc::gen::inRange(0U, 40U), 'p');
  const std::string properties = user_property("k", awkward_text());
  const mqtt::PublishHead head{"t", properties, payload.size(), 7, 1, false, false, true};
  std::string bytes(head.packet_size(), 'p');
  head.write(bytes.data());
  RC_ASSERT(bytes == publish("t", payload, 7, properties));
  bytes += bytes;
  const std::size_t read_size = *rc::gen::inRange(1U, 30U) * (1 + payload.size() / 120);
  BlockPool pool;
  mqtt::PacketFramer framer(pool);
  Texts seen;
  for (std::size_t at = 0; at < bytes.size(); at += read_size) {
    framer.feed(Slice::copy_of(pool, bytes.substr(at, read_size)));
    while (framer.next(head.packet_size()) == mqtt::Framing::packet) {
      mqtt::Publish read;
      RC_ASSERT(!mqtt::decode(framer.packet(), mqtt::Version::v5, read).has_value());
      seen.emplace_back(read.payload);
    }
    framer.release();
  }
  RC_ASSERT(seen == Texts(2, payload));
  RC_ASSERT(pool.bytes_in_use() == 0U);
}

}  // namespace
}  // namespace rubus::test::mqtt5
