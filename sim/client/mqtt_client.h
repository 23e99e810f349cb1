// MqttClient: the client side of an MQTT session, from bytes to bytes. It keeps the state that the
// specifications require across connections, and shares no code with engine/.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rubus::sim {

struct MqttMessage {
  std::string topic = {};
  std::uint64_t number = 0;  // the payload
  std::uint32_t qos = 0;
  bool retain = false;
  std::uint32_t expiry = 0;   // seconds, in version 5; 0: none
  bool is_empty = false;      // it has no payload, and arrives with the number 0
  bool is_increment = false;  // in version 5: it has the property Nats-Incr
};

struct MqttSettings {
  std::string id = {};
  bool is_persistent = true;
  std::string filter = {};  // empty: no subscription
  std::uint32_t filter_qos = 2;
  MqttMessage will = {};  // none if its topic is empty
  bool is_version_5 = false;
  std::uint32_t receive_maximum = 0xFFFF;
  bool subscribes_again = false;         // on every connection, even of a persistent session
  std::size_t will_padding = 0;          // zeros before the will's number
  bool is_no_local = false;              // in version 5
  std::uint32_t session_seconds = 3600;  // likewise, if it is persistent
  std::uint32_t will_delay = 0;          // likewise, in seconds
};

struct MqttEvents {
  bool has_connected = false;
  std::vector<MqttMessage> delivered;  // without retransmissions that QoS 2 lets a client detect
  std::vector<MqttMessage> acknowledged;
  std::string violation;
};

class MqttClient {
 public:
  explicit MqttClient(MqttSettings settings) : settings_(std::move(settings)) {}

  void connect();
  void on_connection_lost();
  void publish(const MqttMessage& message);
  void subscribe(std::string_view filter, std::uint32_t qos);
  void ping();
  void disconnect();
  MqttEvents receive(std::string_view bytes);

  const MqttSettings& settings() const { return settings_; }
  std::string& unsent() { return unsent_; }
  bool is_connected() const { return is_connected_; }
  bool is_subscribed() const { return is_subscribed_; }
  std::size_t in_flight() const { return outgoing_.size(); }

 private:
  struct Outgoing {
    MqttMessage message;
    std::uint32_t id = 0;
    bool is_released = false;
  };

  std::string properties(std::string_view encoded = {}) const;
  void send(std::uint32_t first_byte, const std::string& body);
  void transmit(const Outgoing& outgoing, bool is_duplicate);
  void on_packet(std::uint32_t first_byte, std::string_view body, MqttEvents& events);
  void on_connack(std::string_view body, MqttEvents& events);
  void on_publish(std::uint32_t first_byte, std::string_view body, MqttEvents& events);
  void on_acknowledgement(std::uint32_t first_byte, std::string_view body, MqttEvents& events);

  MqttSettings settings_;
  std::string unsent_;
  std::string unread_;
  std::deque<Outgoing> outgoing_;
  std::set<std::uint32_t> unreleased_;  // incoming QoS 2
  bool is_connected_ = false;
  bool is_subscribed_ = false;
  bool has_session_ = false;  // for certain: a server without a leader may only presume it
};

}  // namespace rubus::sim
