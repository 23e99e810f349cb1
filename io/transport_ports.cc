#include "io/transport_ports.h"

#include <algorithm>
#include <utility>

#include "engine/seam/handshake_memory.h"
#include "engine/text/address_text.h"
#include "io/config/directives/config_peers.h"
#include "io/process/memory_limit.h"
#include "io/process/server_identity.h"
#include "io/socket/handshake.h"
#include "io/socket/socket_address.h"

namespace rubus::io {

bool TransportPorts::open(const ServerConfig& config) {
  const auto bind = [this](Listener& listener, const ListenerConfig& wanted, const char* name) {
    const auto error = wanted.is_enabled() ? listener.open(wanted.address) : std::nullopt;
    if (error) {
      log_.fatal(std::string("Unable to listen for ") + name + " connections: " + *error);
    }
    return !error;
  };
  bool is_bound = bind(websocket_, config.websocket, "websocket");
  for (std::size_t at = 0; at < config.mqtt_listener_count() && is_bound; ++at) {
    is_bound = bind(mqtt_.emplace_back(context_), config.mqtt_at(at), "MQTT");
  }
  return is_bound;
}

void TransportPorts::configure(const ServerConfig& config, const TlsContexts& tls) {
  const Options& options = config.engine;
  handshakes_.set_memory_limit(handshake_memory(options, memory_budget_of(options.memory_budget)));

  HandshakePlan upgrade;
  upgrade.tls = tls.websocket;
  upgrade.timeout = options.websocket.handshake_timeout > Duration()
                        ? options.websocket.handshake_timeout
                        : std::max(seconds(10), options.websocket.listener.tls.timeout);
  const std::int32_t dashboard_port = config.monitor.http ? config.monitor.http->port : 0;
  const websocket::UpgradePolicy policy{options.websocket, config.websocket_http,
                                        options.mqtt_listener.enabled, options.leaf.enabled,
                                        static_cast<std::uint16_t>(std::max(dashboard_port, 0))};
  upgrade.read_head = [policy](std::string_view head) { return answer_upgrade(head, policy); };
  websocket_plan_ = std::make_shared<const HandshakePlan>(std::move(upgrade));

  mqtt_plans_.clear();
  for (std::size_t at = 0; at < tls.mqtt.size(); ++at) {
    HandshakePlan mqtt;
    mqtt.kind = ConnectionKind::mqtt;
    mqtt.tls = tls.mqtt[at];
    mqtt.timeout = options.mqtt_listener_at(at).tls.timeout;
    if (options.mqtt_listener_at(at).is_mqtt_websocket) {
      mqtt.timeout = mqtt.tls == nullptr ? seconds(10) : mqtt.timeout;
      mqtt.read_head = websocket::answer_mqtt_upgrade;
    }
    mqtt_plans_.push_back(std::make_shared<const HandshakePlan>(std::move(mqtt)));
  }
}

void TransportPorts::start(const ServerConfig& config, Adopt adopt) {
  adopt_ = std::move(adopt);
  const auto log_error = [this](const std::string& text) { log_.error(text); };
  if (websocket_.is_open()) {
    const bool has_tls = config.websocket.tls.present;
    log_.info(std::string("Listening for websocket clients on ") + (has_tls ? "wss://" : "ws://") +
              host_port_text(config.websocket.address.host, websocket_.port()));
    if (config.websocket_http.serves_console) {
      log_.info(std::string("The console is at ") + (has_tls ? "https://" : "http://") +
                host_port_text(config.websocket.address.host, websocket_.port()) + "/console");
    }
    if (!has_tls) {
      log_.warning("Websocket not configured with TLS. DO NOT USE IN PRODUCTION!");
    }
    websocket_.start(
        "WebSocket",
        [this](int descriptor, const Address& from) {
          accept(descriptor, from, websocket_plan_, 0);
        },
        log_error);
  }
  for (std::uint32_t at = 0; at < mqtt_.size(); ++at) {
    const ListenerConfig& own = config.mqtt_at(at);
    const char* const plain =
        config.engine.mqtt_listener_at(at).is_mqtt_websocket ? "ws://" : "mqtt://";
    const char* const secure =
        config.engine.mqtt_listener_at(at).is_mqtt_websocket ? "wss://" : "tls://";
    log_.info(std::string("Listening for MQTT clients on ") + (own.tls.present ? secure : plain) +
              host_port_text(own.address.host, mqtt_[at].port()));
    mqtt_[at].start(
        "MQTT",
        [this, at](int descriptor, const Address& from) {
          accept(descriptor, from, mqtt_plans_[at], at);
        },
        log_error);
  }
}

void TransportPorts::accept(int descriptor, const Address& remote,
                            std::shared_ptr<const HandshakePlan> plan,
                            std::uint32_t mqtt_listener) {
  const auto succeeded = [this, remote, mqtt_listener](int socket,
                                                       const std::shared_ptr<Negotiated>& result) {
    result->facts.mqtt_listener = mqtt_listener;
    adopt_(socket, remote, result->kind, result);
  };
  if (plan->tls == nullptr && plan->read_head == nullptr) {
    if (mqtt_listener == 0) {
      return adopt_(descriptor, remote, plan->kind, nullptr);
    }
    const auto plain = std::make_shared<Negotiated>();
    plain->kind = plan->kind;
    return succeeded(descriptor, plain);
  }
  const auto failed = [this, remote](const std::string& error) {
    log_.error(host_and_port_text(remote) + " - " + error);
  };
  handshakes_.start(descriptor, std::move(plan), {succeeded, failed});
}

void TransportPorts::close() {
  websocket_.close();
  for (Listener& listener : mqtt_) {
    listener.close();
  }
  handshakes_.clear();
}

void TransportPorts::complete(Options& options) const {
  for (std::size_t at = 0; at < mqtt_.size(); ++at) {
    (at == 0 ? options.mqtt_listener : options.more_mqtt_listeners[at - 1]).port = mqtt_[at].port();
  }
  if (WebSocketOptions& own = options.websocket; own.listener.enabled) {
    own.listener.port = websocket_.port();
    default_if_zero(own.advertised_host, own.listener.host);
    default_if_zero(own.advertised_port, own.listener.port);
    own.connect_urls = reachable_urls(own.advertised_host, own.advertised_port);
  }
}

void TransportPorts::add_urls(const ServerConfig& config, PortsFile& urls) const {
  if (const ListenerConfig& own = config.websocket; own.is_enabled()) {
    urls.websocket =
        listener_urls(own.tls.present ? "wss" : "ws", own.address.host, websocket_.port());
  }
  for (std::size_t at = 0; at < mqtt_.size(); ++at) {
    const ListenerConfig& own = config.mqtt_at(at);
    std::ranges::copy(
        listener_urls(own.tls.present ? "tls" : "mqtt", own.address.host, mqtt_[at].port()),
        std::back_inserter(urls.mqtt));
  }
}

}  // namespace rubus::io
