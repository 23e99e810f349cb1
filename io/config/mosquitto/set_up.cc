#include "io/config/mosquitto/set_up.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "io/config/mosquitto/text_lines.h"

namespace rubus::io::mosquitto {

namespace {

struct ConfLine {
  SetUp& set_up;
  const std::string& place;
  std::string_view key;
  std::string_view value;

  ListenerSetUp& listener() const { return set_up.listeners.back(); }
  AccessSetUp& access() const {
    return set_up.has_settings_per_listener ? listener().own : set_up.global;
  }
  void lose(std::string_view reason) const { set_up.note(place, key, reason, true); }
  void skip(std::string_view reason) const { set_up.note(place, key, reason, false); }
  void lose_listener(std::string_view reason) const {
    lose(reason);
    listener().obstacle = "it depends on " + std::string(key);
  }
  // The listeners that the rule applies to then refuse every client.
  void lose_rule(AccessSetUp& scope, std::string_view reason) const {
    lose(reason);
    scope.lost_rule = visible_text(key.substr(0, 64));
  }
  // These two note an invalid value. Like Mosquitto, they ignore what follows the first word.
  std::optional<bool> truth() const {
    std::string_view rest = value;
    const std::string_view word = take_first_word(rest);
    if (word != "true" && word != "false" && word != "1" && word != "0") {
      lose("the value must be true or false");
      return std::nullopt;
    }
    return word == "true" || word == "1";
  }
  std::optional<std::int64_t> number(std::int64_t least, std::int64_t most) const {
    std::string_view rest = value;
    const std::optional<std::int64_t> read = parse_signed(take_first_word(rest));
    if (!read.has_value() || *read < least || *read > most) {
      lose("Rubus takes a number from " + std::to_string(least) + " to " + std::to_string(most));
      return std::nullopt;
    }
    return read;
  }
};

void convert_port(const ConfLine& line, ListenerSetUp& listener) {
  listener.place = line.place;
  listener.is_declared = true;
  if (const std::optional<std::int64_t> port = line.number(1, UINT16_MAX)) {
    listener.port = std::to_string(*port);
  } else {
    listener.obstacle = "it has no TCP port";
  }
}

void convert_listener(const ConfLine& line) {
  ListenerSetUp& listener = line.set_up.listeners.emplace_back();
  convert_port(line, listener);
  std::string_view rest = line.value;
  take_first_word(rest);
  listener.host = rest.starts_with('#') ? std::string_view() : take_first_word(rest);
}

void convert_protocol(const ConfLine& line) {
  if (line.value != "mqtt" && line.value != "websockets") {
    return line.lose_listener("the protocol must be mqtt or websockets");
  }
  line.listener().is_websocket = line.value == "websockets";
  line.listener().is_declared = line.listener().is_declared || line.listener().is_websocket;
}

void convert_tls_file(const ConfLine& line) {
  const std::string name(line.key.substr(0, line.key.find("file")));
  line.listener().tls[name + "_file"] = config_string(line.value);
  line.listener().is_declared = true;
}

void convert_switch(const ConfLine& line, Settings& into, const std::string& name) {
  const std::optional<bool> is_on = line.truth();
  if (!is_on.has_value()) {
    line.listener().obstacle = "its " + std::string(line.key) + " is invalid";
  } else if (*is_on) {
    into[name] = "true";
  } else {
    into.erase(name);
  }
}

// 0 means no limit in Mosquitto, and becomes `most` here.
void convert_limit(const ConfLine& line, Settings& into, const std::string& name,
                   std::int64_t most) {
  if (const std::optional<std::int64_t> limit = line.number(0, most)) {
    into[name] = std::to_string(*limit == 0 ? most : *limit);
  }
}

void convert_number(const ConfLine& line) {
  if (const std::optional<std::int64_t> number = line.number(0, UINT16_MAX)) {
    line.set_up.mqtt[std::string(line.key)] = std::to_string(*number);
  }
}

void convert_expiration(const ConfLine& line) {
  const std::map<char, std::uint64_t> hours_per = {
      {'h', 1}, {'d', 24}, {'w', 24 * 7}, {'m', 24 * 30}, {'y', 24 * 365}};
  const auto unit = hours_per.find(line.value.back());
  const std::uint64_t count =
      parse_unsigned(line.value.substr(0, line.value.size() - 1)).value_or(0);
  if (unit == hours_per.end() || count == 0 || count > 876'000 / unit->second) {
    return line.lose("the value must be a number and h, d, w, m or y, up to 100 years");
  }
  line.set_up.mqtt["abandoned_session_expiry"] =
      config_string(number_text(count * unit->second) + "h");
}

void convert_size_limit(const ConfLine& line) {
  constexpr std::int64_t header_bytes = 1024;
  constexpr std::int64_t most = (std::int64_t{64} << 20U) - header_bytes;
  if (line.value == "0") {  // Mosquitto's default
    return line.skip("Rubus always has a limit: max_payload, 1 MiB by default");
  }
  if (const std::optional<std::int64_t> size = line.number(1, most)) {
    // max_payload includes the headers, and the lower of Mosquitto's two limits decides.
    std::string& limit = line.set_up.top["max_payload"];
    limit = std::to_string(std::min(*size + header_bytes, parse_signed(limit).value_or(INT64_MAX)));
  }
}

void convert_log_destination(const ConfLine& line) {
  std::string_view rest = line.value;
  const std::string_view kind = take_first_word(rest);
  if (kind == "file") {
    line.skip("the file is Mosquitto's; Rubus logs to standard error unless it has a log_file");
  } else if (kind == "syslog") {
    line.set_up.top["syslog"] = "true";
  } else if (kind == "stdout" || kind == "stderr") {
    line.skip("Rubus logs to standard error unless it has a log file");
  } else {
    line.lose("Rubus logs to standard error, a file or syslog");
  }
}

void convert_socket_domain(const ConfLine& line) {
  if (line.value != "ipv4" && line.value != "ipv6") {
    return line.lose_listener("the value must be ipv4 or ipv6");
  }
  line.listener().family =
      line.value == "ipv4" ? ListenerSetUp::Family::ipv4 : ListenerSetUp::Family::ipv6;
}

constexpr std::string_view plugin_reason =
    "Rubus has no plugins; use password_file and acl_file, or auth callout";

// Returns its index.
std::size_t load_plugin(const ConfLine& line, std::string_view name, std::string_view path) {
  const std::string_view file = path.substr(path.find_last_of("/\\") + 1);
  const std::string_view stem = file.substr(0, file.find('.'));
  PluginSetUp plugin{PluginSetUp::Kind::unknown, std::string(name), {}};
  if (stem == "mosquitto_password_file") {
    plugin.kind = PluginSetUp::Kind::password_file;
  } else if (stem == "mosquitto_acl_file") {
    plugin.kind = PluginSetUp::Kind::acl_file;
  } else if (stem == "mosquitto_persist_sqlite") {
    plugin.kind = PluginSetUp::Kind::harmless;
    line.skip("Rubus has its own store");
  } else {
    plugin.kind = stem == "mosquitto_sparkplug_aware" ? PluginSetUp::Kind::harmless : plugin.kind;
    line.lose(plugin_reason);
  }
  line.set_up.plugins.push_back(std::move(plugin));
  return line.set_up.plugins.size() - 1;
}

void convert_plugin_use(const ConfLine& line) {
  const std::vector<PluginSetUp>& plugins = line.set_up.plugins;
  const auto found = std::ranges::find(plugins, line.value, &PluginSetUp::name);
  if (found == plugins.end()) {
    return line.lose_rule(line.listener().own, "no earlier plugin_load has that name");
  }
  line.listener().own.plugins.push_back(static_cast<std::size_t>(found - plugins.begin()));
}

// An option belongs to the plugin that was loaded last.
void convert_plugin_option(const ConfLine& line) {
  using Kind = PluginSetUp::Kind;
  if (line.set_up.plugins.empty()) {
    return line.lose_rule(line.set_up.global, "no plugin precedes it");
  }
  PluginSetUp& plugin = line.set_up.plugins.back();
  const std::string_view option = line.key.substr(line.key.find("_opt_") + 5);
  if ((plugin.kind == Kind::password_file && option == "password_file") ||
      (plugin.kind == Kind::acl_file && option == "acl_file")) {
    plugin.file = config_string(line.value);
  } else if (plugin.kind == Kind::harmless) {
    line.skip("Rubus does not load the plugin");
  } else {
    plugin.kind = Kind::unknown;
    line.lose(plugin_reason);
  }
}

struct Translation {
  std::string_view keys;  // separated by spaces
  void (*apply)(const ConfLine& line);
};

constexpr Translation translations[] = {
    {"listener", convert_listener},
    {"port", [](const ConfLine& l) { convert_port(l, l.set_up.listeners.front()); }},
    {"bind_address",
     [](const ConfLine& l) {
       l.set_up.listeners.front().host = l.value;
       l.set_up.listeners.front().is_declared = true;
     }},
    {"protocol", convert_protocol},
    {"cafile certfile keyfile", convert_tls_file},
    {"require_certificate",
     [](const ConfLine& l) { convert_switch(l, l.listener().tls, "verify"); }},
    {"use_identity_as_username use_subject_as_username",
     [](const ConfLine& l) { convert_switch(l, l.listener().identity, std::string(l.key)); }},
    {"tls_version",
     [](const ConfLine& l) {
       if (l.value != "tlsv1.2" && l.value != "tlsv1.3") {
         return l.lose("the conversion keeps TLS 1.2 as the minimum");
       }
       l.listener().tls["min_version"] = config_string(l.value.substr(4));
     }},
    {"per_listener_settings",
     [](const ConfLine& l) {
       const std::optional<bool> is_on = l.truth();
       l.set_up.has_settings_per_listener = is_on.value_or(false);
       if (!is_on.has_value()) {
         l.set_up.global.lost_rule = l.key;
       }
     }},
    {"password_file acl_file",
     [](const ConfLine& l) { l.access().settings[std::string(l.key)] = config_string(l.value); }},
    {"allow_anonymous listener_allow_anonymous",
     [](const ConfLine& l) {
       AccessSetUp& scope = l.key == "allow_anonymous" ? l.access() : l.listener().own;
       scope.settings["allow_anonymous"] = l.truth().value_or(false) ? "true" : "false";
     }},
    {"plugin auth_plugin global_plugin",
     [](const ConfLine& l) {
       AccessSetUp& scope = l.key == "global_plugin" ? l.set_up.global : l.access();
       scope.plugins.push_back(load_plugin(l, {}, l.value));
     }},
    {"plugin_load",
     [](const ConfLine& l) {
       std::string_view path = l.value;
       const std::string_view name = take_first_word(path);
       load_plugin(l, name, path);
     }},
    {"plugin_use", convert_plugin_use},
    {"clientid_prefixes",
     [](const ConfLine& l) { l.lose_rule(l.set_up.global, "Rubus admits every client id"); }},
    {"websockets_origin",
     [](const ConfLine& l) {
       l.lose_rule(l.listener().own, "see allowed_origins in the websocket block");
     }},
    {"use_username_as_clientid",
     [](const ConfLine& l) {
       l.listener().ties_client_id_to_user = l.value != "false";
       l.set_up.note(l.place, l.key, "this is always off", l.value != "false");
     }},
    {"enable_proxy_protocol",
     [](const ConfLine& l) { l.lose_listener("Rubus does not read the PROXY protocol"); }},
    {"socket_domain", convert_socket_domain},
    {"max_inflight_messages",
     [](const ConfLine& l) { convert_limit(l, l.set_up.mqtt, "max_ack_pending", UINT16_MAX); }},
    {"max_queued_messages max_queued_bytes",
     [](const ConfLine& l) { convert_limit(l, l.set_up.mqtt, std::string(l.key), INT32_MAX); }},
    {"max_keepalive",
     [](const ConfLine& l) {
       convert_number(l);
       if (l.value == "65535") {  // Mosquitto then also accepts clients without a keep-alive
         l.set_up.mqtt.erase("max_keepalive");
       }
     }},
    {"max_topic_alias sys_interval", convert_number},
    {"persistent_client_expiration", convert_expiration},
    {"message_size_limit max_packet_size", convert_size_limit},
    {"persistence_location",
     [](const ConfLine& l) {
       l.set_up.store_dir = std::string(l.value) + (l.value.ends_with('/') ? "rubus" : "/rubus");
     }},
    {"persistence",
     [](const ConfLine& l) {
       if (!l.truth().value_or(true)) {  // Mosquitto's default
         l.skip("Rubus always stores sessions and retained messages");
       }
     }},
    {"log_dest", convert_log_destination},
    {"log_timestamp",
     [](const ConfLine& l) {
       l.set_up.top["logtime"] = l.truth().value_or(true) ? "true" : "false";
     }},
    {"psk_hint",
     [](const ConfLine& l) { l.lose_listener("Rubus has no pre-shared keys; use certificates"); }},
    {"mount_point", [](const ConfLine& l) { l.lose_listener("separate clients with accounts"); }},
    {"crlfile", [](const ConfLine& l) { l.lose_listener("use pinned_certs in the tls block"); }},
    {"bind_interface", [](const ConfLine& l) { l.listener().device = l.value; }},
};

// Lines that become no setting.
struct Untranslated {
  std::string_view keys;
  std::string_view harmless;  // the value that describes what Rubus does; "*": any
  std::string_view reason;
};

constexpr std::string_view bridge_keys =
    "connection address addresses topic cleansession clientid local_cleansession local_clientid "
    "local_username local_password remote_clientid remote_username remote_password username "
    "password keepalive_interval idle_timeout notifications notifications_local_only "
    "notification_topic restart_timeout round_robin start_type threshold try_private";
constexpr std::string_view bridge_reason =
    "Rubus opens no bridges; keep it in a small Mosquitto, as docs/mosquitto.md shows";

constexpr Untranslated untranslated[] = {
    {"autosave_interval autosave_on_changes persistence_file store_clean_interval", "*",
     "Rubus stores each change before it acknowledges it"},
    {"log_type log_facility log_timestamp_format connection_messages websockets_log_level", "*",
     "Rubus has its own log format; see `debug` and `trace`"},
    {"user", "*", "start Rubus as that user"},
    {"pid_file", "*", "the file is Mosquitto's; Rubus needs none"},
    {"set_tcp_nodelay websockets_headers_size dhparamfile retry_interval packet_buffer_size "
     "retain_expiry_interval max_topic_alias_broker",
     "*", "Rubus chooses this itself"},
    {"allow_zero_length_clientid retain_available check_retain_source", "true",
     "this is always on"},
    {"queue_qos0_messages upgrade_outgoing_qos allow_duplicate_messages enable_control_api "
     "disable_client_cert_date_checks",
     "false", "this is always off"},
    {"max_qos maximum_qos", "2", "Rubus always offers QoS 2"},
    {"max_connections global_max_connections global_max_clients", "-1",
     "max_connections in Rubus counts all listeners and protocols"},
    {"max_inflight_bytes", "0", "Rubus limits only the number of messages in flight"},
    {"memory_limit", "0", "see memory_budget, which covers the whole server"},
    {"ciphers ciphers_tls1.3", "", "see cipher_suites in the tls block"},
    {"capath", "", "put the certificates into one file, and name it in ca_file"},
    {"http_dir", "", "Rubus serves no files"},
    {"psk_file", "", "Rubus has no pre-shared keys; use certificates"},
    {"auth_plugin_deny_special_chars", "true", "no pattern applies to a name with + or #"},
    {"auto_id_prefix listener_auto_id_prefix", "auto-", "assigned client ids begin with auto-"},
    {"accept_protocol_versions", "3,4,5", "Rubus accepts MQTT 3.1, 3.1.1 and 5"},
    {"tls_engine tls_engine_kpass_sha1 tls_keyform", "pem", "Rubus reads keys from PEM files"},
    {"proxy_protocol_v2_require_tls", "false", "Rubus does not read the PROXY protocol"},
    {"retained_persistence", "*", "Rubus always stores sessions and retained messages"},
    {bridge_keys, "", bridge_reason},
};

bool names_key(std::string_view keys, std::string_view key) {
  while (!keys.empty()) {
    if (take_first_word(keys) == key) {
      return true;
    }
  }
  return false;
}

}  // namespace

void SetUp::note(const std::string& place, std::string_view key, std::string_view reason,
                 bool is_loss) {
  notes.push_back({visible_text(place + ": " + std::string(key.substr(0, 64))) +
                       (is_loss ? " is not carried over: " : " is not needed: ") +
                       std::string(reason),
                   is_loss});
}

void apply_line(SetUp& set_up, const std::string& place, std::string_view key,
                std::string_view value) {
  const ConfLine line{set_up, place, key, value};
  if (value.empty()) {
    return line.lose_rule(set_up.global, "it has no value");
  }
  for (const Translation& each : translations) {
    if (names_key(each.keys, key)) {
      return each.apply(line);
    }
  }
  for (const Untranslated& each : untranslated) {
    if (names_key(each.keys, key)) {
      return set_up.note(place, key, each.reason, each.harmless != "*" && each.harmless != value);
    }
  }
  if (key.starts_with("bridge_")) {
    line.lose(bridge_reason);
  } else if (key.starts_with("auth_opt_") || key.starts_with("plugin_opt_")) {
    convert_plugin_option(line);
  } else {
    line.lose_rule(set_up.global, "the setting is unknown, and may restrict access");
  }
}

std::string config_string(std::string_view text) {
  constexpr std::string_view hex_digits = "0123456789abcdef";
  std::string written = "\"";
  for (const char byte : text) {
    const std::size_t code = static_cast<unsigned char>(byte);
    if (code < ' ') {
      written.append({'\\', 'x', hex_digits[code / 16], hex_digits[code % 16]});
    } else {
      written.append(byte == '"' || byte == '\\' ? "\\" : "").push_back(byte);
    }
  }
  return written + "\"";
}

}  // namespace rubus::io::mosquitto
