// mqtt {}: the MQTT listeners and the limits of their sessions.
#include <algorithm>
#include <utility>
#include <vector>

#include "io/config/directives/config_listener.h"
#include "io/config/directives/config_mqtt_access.h"
#include "io/config/directives/config_peers.h"
#include "io/config/directives/config_reading.h"

namespace rubus::io {

namespace {

template <std::int64_t MqttOptions::*member, std::int64_t least, std::int64_t most = INT64_MAX>
void read_mqtt_number(ListenerReading& block, const Field& field) {
  std::int64_t& target = block.config.engine.mqtt.*member;
  field.into(target);
  if (target < least || target > most) {
    field.error("invalid value " + std::to_string(target) + ", should in [" +
                std::to_string(least) + ".." + std::to_string(most) + "] range");
  }
}

void read_max_keepalive(ListenerReading& block, const Field& field) {
  Duration& target = block.config.engine.mqtt.max_keepalive;
  target = read_timeout(field, "error parsing max_keepalive, ").value_or(Duration());
  if (target != Duration() && (target < seconds(1) || target > seconds(UINT16_MAX))) {
    field.error("max_keepalive must be between 1 and 65535 seconds, or 0 for no maximum");
  }
}

template <Duration MqttOptions::*member>
void read_mqtt_interval(ListenerReading& block, const Field& field) {
  Duration& target = block.config.engine.mqtt.*member;
  target = read_timeout(field, "error parsing " + field.lower_key() + ", ").value_or(Duration());
  if (target != Duration() && target < seconds(1)) {
    field.error(field.lower_key() + " must be at least 1 second, or 0 to turn it off");
  }
}

void read_discard(ListenerReading& block, const Field& field) {
  const std::string policy = field.text().value_or("old");
  if (policy != "old" && policy != "new") {
    field.error("discard must be old or new");
  }
  block.config.engine.mqtt.discards_new = policy == "new";
}

// nats-server builds MQTT on JetStream consumers and API requests, which these keys tune.
template <void (*check)(Checked&, const Field&)>
void skip_consumer_setting(ListenerReading&, const Field& field) {
  Checked unused;
  check(unused, field);
  field.remark("has no effect: MQTT sessions use neither consumers nor the JetStream API");
}

void skip_ack_wait(ListenerReading&, const Field& field) {
  if (field.duration(field.key)) {
    field.remark("has no effect: unacknowledged messages are resent when the client reconnects");
  }
}

void refuse_mqtt_switch(ListenerReading&, const Field& field) {
  if (field.boolean().value_or(false)) {
    field.refuse();
  }
}

void refuse_mqtt_domain(ListenerReading&, const Field& field) {
  if (!field.text().value_or("").empty()) {
    field.refuse();
  }
}

constexpr Directive<ListenerReading> mqtt_table[] = {
    {"max_keepalive", read_max_keepalive},
    {"max_topic_alias", read_mqtt_number<&MqttOptions::max_topic_alias, 0, UINT16_MAX>},
    {"max_ack_pending max_pending max_inflight",
     read_mqtt_number<&MqttOptions::max_ack_pending, 0, UINT16_MAX>},
    {"stream_replicas", read_mqtt_number<&MqttOptions::stream_replicas, 0, 5>},
    {"max_queued_messages", read_mqtt_number<&MqttOptions::max_queued_messages, 1>},
    {"max_queued_bytes", read_mqtt_number<&MqttOptions::max_queued_bytes, 1>},
    {"discard", read_discard},
    {"max_retained_messages", read_mqtt_number<&MqttOptions::max_retained_messages, 1>},
    {"abandoned_session_expiry", read_mqtt_interval<&MqttOptions::abandoned_session_expiry>},
    {"sys_interval", read_mqtt_interval<&MqttOptions::sys_interval>},
    {"acknowledge_from_memory",
     [](ListenerReading& b, const Field& f) {
       f.into(b.config.engine.mqtt.acknowledge_from_memory);
     }},
    {"listeners", [](ListenerReading& b, const Field&) { b.has_listeners = true; }},
    {"ack_wait ackwait", skip_ack_wait},
    {"js_api_timeout api_timeout", skip_consumer_setting<check_duration>},
    {"consumer_replicas", skip_consumer_setting<check_integer>},
    {"consumer_memory_storage", skip_consumer_setting<check_bool>},
    {"consumer_inactive_threshold consumer_auto_cleanup", skip_consumer_setting<check_duration>},
    {"js_domain", refuse_mqtt_domain},
    {"reject_qos2_publish", refuse_mqtt_switch},
    {"downgrade_qos2_subscribe", refuse_mqtt_switch},
};

// Each entry starts as the block, without its port and TLS. The first takes the place of a block
// that has no port.
void read_mqtt_listeners(ServerConfig& config, const Field& field) {
  constexpr std::size_t listeners_max = 16;
  if (field.value.kind != ConfigKind::array || field.value.items.size() > listeners_max) {
    return field.error("listeners must be an array of at most 16 maps");
  }
  ListenerOptions inherited = config.engine.mqtt_listener;
  if (!inherited.enabled && config.mqtt.tls.present) {
    field.error("listeners do not inherit tls: move it into those that need it");
  }
  inherited.tls = {};
  inherited.is_mqtt_websocket = false;
  inherited.mosquitto.certificate_name =
      config.mqtt.tls.present ? CertificateName::none : inherited.mosquitto.certificate_name;
  const std::string host = config.mqtt.address.host;
  for (const ConfigValue& item : field.value.items) {
    const Field entry{field.key, item, field.report, field.source};
    if (!expect_map(entry, "Expected a listener to be a map")) {
      continue;
    }
    ListenerConfig shell{{host, 0}, {}};
    ListenerOptions options = inherited;
    ListenerReading block{config, shell, options};
    read_listener(block, mqtt_access_directives(), entry);
    if (!options.enabled) {
      entry.error("a listener needs a port");
    } else if (config.mqtt.is_enabled()) {
      config.more_mqtt.push_back(std::move(shell));
      config.engine.more_mqtt_listeners.push_back(std::move(options));
    } else {
      config.mqtt = std::move(shell);
      config.engine.mqtt_listener = std::move(options);
    }
  }
}

}  // namespace

void read_mqtt(ConfigReading& reading, const Field& field) {
  if (!expect_map(field, "Expected mqtt to be a map")) {
    return;
  }
  ServerConfig& config = reading.config;
  if (field.value.replaces_earlier || config.mqtt.is_enabled()) {
    field.remark(
        "overrides an earlier mqtt block; for several ports, use `listeners` in one block");
  }
  std::vector<Directive<ListenerReading>> table(std::begin(mqtt_table), std::end(mqtt_table));
  std::ranges::copy(mqtt_access_directives(), std::back_inserter(table));
  ListenerReading block{config, config.mqtt, config.engine.mqtt_listener};
  read_listener(block, table, field);
  for (const ConfigEntry& entry : field.value.entries) {
    if (lowered(entry.key) == "listeners" && !entry.value.used_as_variable) {
      read_mqtt_listeners(config, {entry.key, entry.value, field.report, field.source});
    }
  }
  default_if_zero(config.engine.mqtt.max_ack_pending, MqttOptions{}.max_ack_pending);
}

}  // namespace rubus::io
