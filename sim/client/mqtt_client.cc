#include "sim/client/mqtt_client.h"

#include <algorithm>

#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr std::uint32_t mqtt_connect = 0x10;
constexpr std::uint32_t mqtt_connack = 0x20;
constexpr std::uint32_t mqtt_publish = 0x30;
constexpr std::uint32_t mqtt_puback = 0x40;
constexpr std::uint32_t mqtt_pubrec = 0x50;
constexpr std::uint32_t mqtt_pubrel = 0x62;
constexpr std::uint32_t mqtt_pubcomp = 0x70;
constexpr std::uint32_t mqtt_subscribe = 0x82;
constexpr std::uint32_t mqtt_suback = 0x90;
constexpr std::uint32_t mqtt_pingreq = 0xC0;
constexpr std::uint32_t mqtt_pingresp = 0xD0;
constexpr std::uint32_t mqtt_disconnect = 0xE0;
constexpr std::uint32_t first_error_code = 0x80;
constexpr std::uint32_t keep_alive_seconds = 20;

std::string one_byte(std::size_t value) { return {static_cast<char>(value & 0xFFU)}; }
std::string two_bytes(std::size_t value) { return one_byte(value >> 8U) + one_byte(value); }
std::string with_length(const std::string& text) { return two_bytes(text.size()) + text; }

std::string_view take_bytes(std::string_view& rest, std::size_t size) {
  const std::string_view taken = rest.substr(0, size);
  rest.remove_prefix(taken.size());
  return taken;
}

// 0 if the packet ends before the field, as MQTT defines it for reason codes.
std::uint32_t take_integer(std::string_view& rest, std::size_t size) {
  std::uint32_t value = 0;
  for (const char each : take_bytes(rest, size)) {
    value = value << 8U | static_cast<std::uint8_t>(each);
  }
  return value;
}

// Larger than any packet if the integer is incomplete.
std::size_t take_variable_integer(std::string_view& rest) {
  std::size_t value = 0;
  for (unsigned shift = 0; shift < 28 && !rest.empty(); shift += 7) {
    const std::size_t digit = take_integer(rest, 1);
    value |= (digit & 0x7FU) << shift;
    if (digit < 0x80) {
      return value;
    }
  }
  return std::string_view::npos;
}

std::string payload_of(const MqttMessage& message) {
  return message.is_empty ? std::string() : number_text(message.number);
}

std::string properties_of(const MqttMessage& message) {
  const std::string expiry = one_byte(0x02) + two_bytes(0) + two_bytes(message.expiry);
  const std::string increment = one_byte(0x26) + with_length("Nats-Incr") + with_length("+1");
  return (message.expiry == 0 ? "" : expiry) + (message.is_increment ? increment : "");
}

}  // namespace

std::string MqttClient::properties(std::string_view encoded) const {
  return settings_.is_version_5 ? one_byte(encoded.size()).append(encoded) : std::string();
}

void MqttClient::send(std::uint32_t first_byte, const std::string& body) {
  unsent_ += one_byte(first_byte);
  std::size_t length = body.size();
  for (; length >= 0x80; length >>= 7U) {
    unsent_ += one_byte((length & 0x7FU) | 0x80U);
  }
  unsent_ += one_byte(length) + body;
}

void MqttClient::connect() {
  std::uint32_t flags = settings_.is_persistent ? 0U : 2U;
  std::string payload = with_length(settings_.id);
  if (const MqttMessage& will = settings_.will; !will.topic.empty()) {
    flags |= 4U | will.qos << 3U | (will.retain ? 0x20U : 0U);
    const std::string delay = one_byte(0x18) + two_bytes(0) + two_bytes(settings_.will_delay);
    payload += properties(settings_.will_delay == 0 ? "" : delay) + with_length(will.topic) +
               with_length(std::string(settings_.will_padding, '0') + number_text(will.number));
  }
  const std::string session_expiry =
      one_byte(0x11) + two_bytes(0) +
      two_bytes(settings_.is_persistent ? settings_.session_seconds : 0);
  const std::string receive_maximum = one_byte(0x21) + two_bytes(settings_.receive_maximum);
  send(mqtt_connect, with_length("MQTT") + one_byte(settings_.is_version_5 ? 5 : 4) +
                         one_byte(flags) + two_bytes(keep_alive_seconds) +
                         properties(session_expiry + receive_maximum) + payload);
}

void MqttClient::disconnect() { send(mqtt_disconnect, {}); }

void MqttClient::on_connection_lost() {
  is_connected_ = false;
  is_subscribed_ = is_subscribed_ && !settings_.subscribes_again;
  unsent_.clear();
  unread_.clear();
  if (!settings_.is_persistent) {
    *this = MqttClient(settings_);
  }
}

void MqttClient::subscribe(std::string_view filter, std::uint32_t qos) {
  settings_.filter_qos = qos;
  is_subscribed_ = false;
  send(mqtt_subscribe, two_bytes(0xFFFF) + properties() + with_length(std::string(filter)) +
                           one_byte(qos | (settings_.is_no_local ? 4U : 0U)));
}

void MqttClient::publish(const MqttMessage& message) {
  if (message.qos == 0) {
    send(mqtt_publish | (message.retain ? 1U : 0U),
         with_length(message.topic) + properties(properties_of(message)) + payload_of(message));
    return;
  }
  // Reusing ids at once exposes a server that mistakes a new message for a retransmission.
  std::uint32_t id = 1;
  while (std::ranges::count(outgoing_, id, &Outgoing::id) > 0) {
    ++id;
  }
  outgoing_.push_back({message, id, false});
  transmit(outgoing_.back(), false);
}

void MqttClient::transmit(const Outgoing& outgoing, bool is_duplicate) {
  const MqttMessage& message = outgoing.message;
  if (outgoing.is_released) {
    send(mqtt_pubrel, two_bytes(outgoing.id));
  } else {
    send(mqtt_publish | (is_duplicate ? 8U : 0U) | message.qos << 1U | (message.retain ? 1U : 0U),
         with_length(message.topic) + two_bytes(outgoing.id) + properties(properties_of(message)) +
             payload_of(message));
  }
}

void MqttClient::ping() { send(mqtt_pingreq, {}); }

MqttEvents MqttClient::receive(std::string_view bytes) {
  MqttEvents events;
  unread_.append(bytes);
  while (events.violation.empty()) {
    std::string_view rest = unread_;
    const std::uint32_t first_byte = take_integer(rest, 1);
    const std::size_t size = take_variable_integer(rest);
    if (size > rest.size()) {
      break;
    }
    on_packet(first_byte, take_bytes(rest, size), events);
    unread_.erase(0, unread_.size() - rest.size());
  }
  return events;
}

void MqttClient::on_packet(std::uint32_t first_byte, std::string_view body, MqttEvents& events) {
  if (is_connected_ == (first_byte == mqtt_connack)) {
    events.violation = "did not receive exactly one CONNACK first";
  } else if (first_byte == mqtt_connack) {
    on_connack(body, events);
  } else if ((first_byte & 0xF0U) == mqtt_publish) {
    on_publish(first_byte, body, events);
  } else if (first_byte == mqtt_puback || first_byte == mqtt_pubrec || first_byte == mqtt_pubcomp) {
    on_acknowledgement(first_byte, body, events);
  } else if (first_byte == mqtt_pubrel) {
    const std::uint32_t id = take_integer(body, 2);
    unreleased_.erase(id);
    send(mqtt_pubcomp, two_bytes(id));
  } else if (first_byte == mqtt_suback) {
    is_subscribed_ = body.ends_with(one_byte(settings_.filter_qos));
    has_session_ = has_session_ || settings_.filter_qos > 0;
  } else if (first_byte == mqtt_disconnect) {
    if (const std::uint32_t code = take_integer(body, 1); code == 0x81 || code == 0x82) {
      events.violation = "was disconnected for a protocol error";
    }
  } else if (first_byte != mqtt_pingresp) {
    events.violation = "received a packet that begins with " + number_text(first_byte);
  }
}

void MqttClient::on_connack(std::string_view body, MqttEvents& events) {
  const bool is_present = take_integer(body, 1) != 0;
  if (take_integer(body, 1) != 0) {
    return;
  }
  if (is_present ? !settings_.is_persistent : has_session_) {
    events.violation = is_present ? "resumed a clean session" : "lost its session";
  }
  events.has_connected = is_connected_ = true;
  has_session_ = has_session_ || !is_present;
  if (!settings_.filter.empty() && !is_subscribed_) {
    subscribe(settings_.filter, settings_.filter_qos);
  }
  for (const Outgoing& outgoing : outgoing_) {
    transmit(outgoing, true);
  }
}

void MqttClient::on_publish(std::uint32_t first_byte, std::string_view body, MqttEvents& events) {
  MqttMessage message{.qos = first_byte >> 1U & 3U, .retain = (first_byte & 1U) != 0};
  message.topic = take_bytes(body, take_integer(body, 2));
  const std::uint32_t id = take_integer(body, message.qos > 0 ? 2 : 0);
  take_bytes(body, settings_.is_version_5 ? take_variable_integer(body) : 0);
  message.number = parse_unsigned(body).value_or(0);
  if (message.qos == 0) {
    events.delivered.push_back(std::move(message));
    return;
  }
  send(message.qos == 2 ? mqtt_pubrec : mqtt_puback, two_bytes(id));
  if (message.qos == 1 || unreleased_.insert(id).second) {
    events.delivered.push_back(std::move(message));
  }
  if (settings_.is_version_5 && unreleased_.size() > settings_.receive_maximum) {
    events.violation = "has more messages in flight than its Receive Maximum";
  }
}

void MqttClient::on_acknowledgement(std::uint32_t first_byte, std::string_view body,
                                    MqttEvents& events) {
  const auto found = std::ranges::find(outgoing_, take_integer(body, 2), &Outgoing::id);
  if (found == outgoing_.end() || found->is_released != (first_byte == mqtt_pubcomp) ||
      (found->message.qos == 1) != (first_byte == mqtt_puback)) {
    events.violation = "received an unexpected acknowledgement";
    return;
  }
  const bool is_accepted = !found->is_released && take_integer(body, 1) < first_error_code;
  if (is_accepted) {
    has_session_ = true;
    events.acknowledged.push_back(found->message);
  }
  if (is_accepted && first_byte == mqtt_pubrec) {
    found->is_released = true;
    transmit(*found, false);
  } else {
    outgoing_.erase(found);
  }
}

}  // namespace rubus::sim
