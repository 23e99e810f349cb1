// Properties of an MQTT connection for arbitrary bytes:
// - packets do not depend on how the bytes are split into reads;
// - as a topic, the bytes are refused or map to a literal subject and back;
// - as a NATS header block, they give a valid property list;
// - sent to a server, they harm no other client, which receives only valid PUBLISH packets.
//
// Input: the size of a read (0: everything), then the client's bytes.
#include <string>
#include <utility>
#include <vector>

#include "engine/base/checksum.h"
#include "engine/mqtt/message_headers.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"
#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "tests/engine/mqtt/packets.h"
#include "tests/engine/shard_harness.h"

namespace rubus::fuzz {

namespace {

namespace mqtt5 = test::mqtt5;

std::vector<std::pair<std::uint8_t, std::string>> packets_of(std::string_view bytes,
                                                             std::size_t read_size) {
  std::vector<std::pair<std::uint8_t, std::string>> packets;
  BlockPool pool;
  mqtt::PacketFramer framer(pool);
  mqtt::Framing framing = mqtt::Framing::need_more;
  for (ByteSource source(bytes); !source.is_empty() && framing == mqtt::Framing::need_more;) {
    framer.feed(Slice::copy_of(pool, source.text(read_size)));
    while ((framing = framer.next(mqtt::packet_bytes_max)) == mqtt::Framing::packet) {
      packets.emplace_back(framer.packet().first_byte, framer.packet().body);
    }
    law(framer.kept_bytes() <= 512 + 4 * bytes.size(), "memory follows the bytes received");
  }
  return packets;
}

void check_publishes(std::string_view bytes) {
  std::string encoded;
  for (const auto& [first_byte, body] : packets_of(bytes, bytes.size())) {
    const mqtt::Packet packet{first_byte, body};
    mqtt::Publish publish;
    law(packet.type() == mqtt::PacketType::publish &&
            !mqtt::decode(packet, mqtt::Version::v5, publish).has_value() &&
            mqtt::is_valid_topic(publish.topic),
        "a subscriber receives valid messages", body);
    encoded += mqtt5::packet(first_byte, body);
  }
  law(encoded == bytes, "the server sends whole packets");
}

void check_mappings(std::string_view bytes) {
  std::string subject;
  std::string topic;
  const bool is_mapped = mqtt::topic_to_subject(bytes, subject);
  law(is_mapped == mqtt::is_valid_topic(bytes), "every valid topic has a subject");
  law(!is_mapped ||
          (is_valid_literal(subject) && mqtt::subject_to_topic(subject, topic) && topic == bytes),
      "a topic maps back", topic, bytes);
  law(!mqtt::subject_to_topic(bytes, topic) ||
          (mqtt::topic_to_subject(topic, subject) && subject == bytes),
      "a topic has one subject");
  std::string properties;
  mqtt::append_header_properties(properties, bytes);
  check_publishes(
      mqtt5::publish(mqtt::subject_to_topic(bytes, topic) ? topic : "t", "", 0, properties));
  law(mqtt::read_flags(bytes).qos <= 2, "headers give a valid QoS");
}

void check_server(std::string_view bytes, std::size_t read_size) {
  test::ShardHarness server(mqtt5::with_mqtt(test::ShardHarness::default_options()));
  const int watcher = server.open_peer(ConnectionKind::mqtt, {});
  // The input cannot contain its own hash, so it cannot take this session over.
  server.send_only(watcher, mqtt5::connect(std::to_string(hash_of(bytes))) +
                                mqtt5::subscribe("#", 2) + mqtt5::subscribe("+"));
  server.advance(seconds(1));
  law(server.take(watcher).ends_with(mqtt5::suback(0)), "the watcher subscribes");
  const int client = server.open_peer(ConnectionKind::mqtt, {});
  for (ByteSource source(bytes); !source.is_empty() && !server.is_closed(client);) {
    server.send_only(client, source.text(read_size));
    server.advance(milliseconds(1));
  }
  if (!server.is_closed(client)) {
    server.hang_up(client);
  }
  server.advance(seconds(2));
  check_publishes(server.take(watcher));
  law(server.send(watcher, mqtt5::packet(0xC0, "")) == mqtt5::packet(0xD0, ""),
      "the watcher stays connected");
}

}  // namespace

void run_target(std::string_view input) {
  ByteSource source(input);
  const std::size_t chosen = source.byte();
  const std::string_view bytes = source.rest();
  const std::size_t read_size = chosen == 0 ? bytes.size() : chosen;
  law(packets_of(bytes, read_size) == packets_of(bytes, bytes.size()),
      "packets do not depend on the reads");
  check_mappings(bytes);
  if (bytes.starts_with('\x10')) {
    check_server(bytes, read_size);
  }
}

}  // namespace rubus::fuzz
