// websocket {}: the listener for browsers, and for clients and leaf nodes behind HTTP proxies.
#include <algorithm>

#include "io/config/directives/config_listener.h"
#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

WebSocketOptions& websocket_of(ListenerReading& block) { return block.config.engine.websocket; }
WebSocketHttp& http_of(ListenerReading& block) { return block.config.websocket_http; }

void read_handshake_timeout(ListenerReading& block, const Field& field) {
  if (field.value.kind != ConfigKind::integer && field.value.kind != ConfigKind::text) {
    return field.error("error parsing handshake timeout: unsupported type " +
                       std::string(go_type_name(field.value.kind)));
  }
  const std::optional<Duration> timeout =
      field.value.kind == ConfigKind::text ? field.text_duration("") : read_timeout(field, "");
  websocket_of(block).handshake_timeout = timeout.value_or(Duration());
}

void read_headers(ListenerReading& block, const Field& field) {
  if (field.value.kind != ConfigKind::map) {
    return field.error("error parsing headers: unsupported type " +
                       std::string(go_type_name(field.value.kind)));
  }
  for (const ConfigEntry& entry : field.value.entries) {
    if (entry.value.kind != ConfigKind::text) {
      field.report.error(entry.value.place, "error parsing header key " + entry.key +
                                                ": unsupported type " +
                                                std::string(go_type_name(entry.value.kind)));
    }
    http_of(block).headers.emplace_back(entry.key, entry.value.text);
  }
}

void read_origins(ListenerReading& block, const Field& field) {
  if (std::optional<std::vector<std::string>> origins = field.strings("allowed origins")) {
    websocket_of(block).allowed_origins = std::move(*origins);
  }
}

void read_console_hosts(ListenerReading& block, const Field& field) {
  http_of(block).console_hosts =
      field.strings("console hosts").value_or(std::vector<std::string>());
  for (const std::string& name : http_of(block).console_hosts) {
    if (name.empty() || name.find_first_of("/:* ") != std::string::npos) {
      field.error("console_hosts lists host names without scheme, port or wildcard, got " +
                  go_quote(name));
    }
  }
}

using Ws = ListenerReading;

constexpr Directive<ListenerReading> websocket_table[] = {
    {"advertise", [](Ws& b, const Field& f) { f.into(websocket_of(b).advertise); }},
    {"no_tls", [](Ws& b, const Field& f) { f.into(b.no_tls); }},
    {"same_origin", [](Ws& b, const Field& f) { f.into(websocket_of(b).same_origin); }},
    {"allowed_origins allowed_origin allow_origins allow_origin origins origin", read_origins},
    {"handshake_timeout", read_handshake_timeout},
    {"compression compress", [](Ws& b, const Field& f) { f.into(websocket_of(b).compression); }},
    {"jwt_cookie", [](Ws& b, const Field& f) { f.into(websocket_of(b).jwt_cookie); }},
    {"user_cookie", [](Ws& b, const Field& f) { f.into(http_of(b).username_cookie); }},
    {"pass_cookie", [](Ws& b, const Field& f) { f.into(http_of(b).password_cookie); }},
    {"token_cookie", [](Ws& b, const Field& f) { f.into(http_of(b).token_cookie); }},
    {"headers", read_headers},
    {"console", [](Ws& b, const Field& f) { f.into(http_of(b).serves_console); }},
    {"console_hosts", read_console_hosts},
    {"ping_interval", [](Ws& b, const Field& f) { f.into(websocket_of(b).ping_interval, f.key); }},
};

std::optional<std::string> header_error(const std::string& name, const std::string& value) {
  const std::string key = lower_case(name);
  const std::string invalid = "websocket: invalid header " + go_quote(name);
  if (has_name("host content-length connection upgrade nats-no-masking", key)) {
    return invalid + " not allowed";
  }
  if (key.starts_with("sec-websocket-")) {
    return invalid + ", \"Sec-WebSocket-\" prefix not allowed";
  }
  constexpr std::string_view token = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
  const auto is_control = [](unsigned char letter) { return letter < ' ' && letter != '\t'; };
  if (key.empty() || key.find_first_not_of(token) != std::string::npos ||
      std::any_of(value.begin(), value.end(), is_control)) {
    return invalid + ", its name or value has a character that HTTP does not allow";
  }
  return std::nullopt;
}

std::optional<std::string> websocket_error(ListenerReading& block) {
  if (!block.shell.tls.present && !block.no_tls) {
    return "websocket requires TLS configuration";
  }
  for (const std::string& origin : websocket_of(block).allowed_origins) {
    if (!web_origin(origin)) {
      return "unable to parse allowed origin " + go_quote(origin) +
             ": allowed origins must be absolute URLs with http or https scheme";
    }
  }
  for (const auto& [name, value] : http_of(block).headers) {
    if (std::optional<std::string> error = header_error(name, value)) {
      return error;
    }
  }
  return std::nullopt;
}

}  // namespace

void read_websocket(ConfigReading& reading, const Field& field) {
  if (!expect_map(field, "Expected websocket to be a map")) {
    return;
  }
  ServerConfig& config = reading.config;
  ListenerReading block{config, config.websocket, config.engine.websocket.listener};
  read_listener(block, websocket_table, field);
  if (const auto error = websocket_error(block); error && block.options.enabled) {
    config.start_errors.push_back({*error, false});
  }
}

}  // namespace rubus::io
