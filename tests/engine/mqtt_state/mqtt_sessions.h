// MqttSessions: MQTT 3.1.1 clients of one server with a simulated disk.
#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "engine/base/packed.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {

inline std::string word(std::size_t value) {
  return {static_cast<char>(value >> 8U), static_cast<char>(value)};
}
inline std::string text(const std::string& value) { return word(value.size()) + value; }
inline std::string packet(unsigned first, const std::string& body) {
  std::string bytes(1, static_cast<char>(first));
  PackWriter(bytes).text(body);
  return bytes;
}

inline constexpr unsigned retain = 1;
inline constexpr unsigned qos1 = 2;
inline constexpr unsigned qos2 = 4;
inline constexpr unsigned dup = 8;

inline std::string publish(unsigned flags, std::size_t id, const std::string& payload,
                           const std::string& topic = "T/a") {
  return packet(0x30U | flags, text(topic) + (id == 0 ? "" : word(id)) + payload);
}
inline std::string puback(std::size_t id) { return packet(0x40, word(id)); }
inline std::string pubrec(std::size_t id) { return packet(0x50, word(id)); }
inline std::string pubrel(std::size_t id) { return packet(0x62, word(id)); }
inline std::string pubcomp(std::size_t id) { return packet(0x70, word(id)); }
inline std::string accepted() { return packet(0x20, word(0)); }
inline std::string suback() { return packet(0x90, word(1) + "\1"); }
inline std::string resumed() { return packet(0x20, word(0x100)); }

class MqttSessions : public testing::Test {
 protected:
  MqttSessions() { stage.emplace(options); }

  std::string send(int client, const std::string& bytes) {
    stage->shard.send_only(client, bytes);
    return wait(client, milliseconds(10));
  }
  std::string wait(int client, Duration length) {
    stage->shard.advance(length);
    return stage->shard.take(client);
  }
  // The session is persistent. Sets `greeting`.
  int connect(const std::string& id, const std::string& will = {}) {
    const int client = stage->shard.open_peer(ConnectionKind::mqtt, {});
    greeting =
        send(client, packet(0x10, text("MQTT") + word(will.empty() ? 0x400 : 0x40C) + word(0) +
                                      text(id) + (will.empty() ? "" : text("T/a") + text(will))));
    return client;
  }
  int subscriber(const std::string& id) {
    const int client = connect(id);
    greeting = send(client, packet(0x82, word(1) + text("T/#") + "\2"));
    return client;
  }
  // The session is clean. A will is retained. Sets `greeting`.
  int connect_clean(const std::string& id, const std::string& will = {}) {
    const int client = stage->shard.open_peer(ConnectionKind::mqtt, {});
    greeting =
        send(client, packet(0x10, text("MQTT") + word(will.empty() ? 0x402 : 0x426) + word(0) +
                                      text(id) + (will.empty() ? "" : text("T/a") + text(will))));
    return client;
  }
  int clean_subscriber(const std::string& id) {
    const int client = connect_clean(id);
    greeting = send(client, packet(0x82, word(1) + text("T/#") + "\1"));
    return client;
  }
  void crash() {
    const std::shared_ptr<SimDisk> disk = stage->shard.disk();
    stage.reset();
    disk->kill_process();
    stage.emplace(options, disk);
  }
  std::string info(const std::string& stream = "$MQTT_state") {
    return stage->answer("$JS.API.STREAM.INFO." + stream, "");
  }

  Options options = StreamsStage::default_options();
  std::optional<StreamsStage> stage;
  std::string greeting;
};

}  // namespace rubus::test
