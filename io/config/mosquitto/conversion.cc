#include "io/config/mosquitto/conversion.h"

#include <algorithm>
#include <utility>

#include "engine/text/go_text.h"
#include "io/config/language/config_text.h"
#include "io/config/mosquitto/set_up.h"
#include "io/config/mosquitto/text_lines.h"

namespace rubus::io::mosquitto {

namespace {

std::optional<std::string> read_conf(SetUp& set_up, const std::string& path,
                                     const ConversionSource& source, bool is_included);

// Mosquitto reads the files in alphabetical order, with upper case first among equal letters.
void include_directory(SetUp& set_up, const std::string& place, const std::string& directory,
                       const ConversionSource& source) {
  std::optional<std::vector<std::string>> paths = source.list_directory(directory);
  if (!paths.has_value()) {
    return set_up.note(place, "include_dir", "the directory cannot be read", true);
  }
  std::ranges::sort(*paths, {},
                    [](const std::string& path) { return std::pair(lower_case(path), path); });
  for (const std::string& path : *paths) {
    if (const auto error =
            path.ends_with(".conf") ? read_conf(set_up, path, source, true) : std::nullopt) {
      set_up.note(place, "include_dir", visible_text(*error), true);
    }
  }
}

std::optional<std::string> read_conf(SetUp& set_up, const std::string& path,
                                     const ConversionSource& source, bool is_included) {
  const FileReading file = source.read_file(path);
  if (file.error.has_value()) {
    return file.error;
  }
  if (const std::optional<std::string> error = text_error(file.text)) {
    return path + ": " + *error;
  }
  for (const TextLine& line : lines_of(file.text)) {
    const std::string place = path + ":" + std::to_string(line.number);
    std::string_view value = line.text;
    const std::string_view key = take_first_word(value);
    if (key != "include_dir") {
      apply_line(set_up, place, key, value);
    } else if (is_included) {
      set_up.note(place, key, "Mosquitto ignores it in an included file", false);
    } else {
      include_directory(set_up, place, std::string(value), source);
    }
    if (ListenerSetUp& first = set_up.listeners.front(); !first.is_declared) {
      first.place = place;
    }
  }
  return std::nullopt;
}

// Completes `access`, and finds the reason to leave the listener out.
void settle_listener(const SetUp& set_up, ListenerSetUp& listener, bool is_local_only) {
  if (!set_up.has_settings_per_listener) {
    listener.access = set_up.access;
  }
  Settings& tls = listener.tls;
  const bool has_tls = tls.contains("cert_file") || tls.contains("key_file");
  if (has_tls != (tls.contains("cert_file") && tls.contains("key_file"))) {
    listener.obstacle = "TLS needs both certfile and keyfile";
  } else if (tls.contains("verify") && (!has_tls || !tls.contains("ca_file"))) {
    listener.obstacle = "require_certificate needs certfile, keyfile and cafile";
  } else if (has_tls && !listener.identity.empty() && !tls.contains("verify")) {
    listener.obstacle = "user names from certificates need require_certificate";
  }
  if (!has_tls) {
    tls.clear();
  } else if (!listener.identity.empty()) {
    listener.access.insert(*listener.identity.begin());  // the common name comes first
  }
  const bool is_open = is_local_only && !listener.access.contains("password_file");
  listener.access.try_emplace("allow_anonymous", is_open ? "true" : "false");
}

std::vector<ListenerSetUp> usable_listeners(SetUp& set_up) {
  std::vector<ListenerSetUp> all = std::move(set_up.listeners);
  const bool is_local_only = all.size() == 1 && !all.front().is_declared;
  if (is_local_only) {
    all.front().host = "127.0.0.1";
  } else if (!all.front().is_declared) {
    if (!all.front().access.empty() || !all.front().obstacle.empty()) {
      set_up.note(all[1].place, "what precedes this listener", "it applies to no listener", true);
    }
    all.erase(all.begin());
  }
  std::vector<ListenerSetUp> usable;
  for (ListenerSetUp& listener : all) {
    settle_listener(set_up, listener, is_local_only);
    if (!listener.obstacle.empty()) {
      set_up.note(listener.place, "listener", listener.obstacle, true);
      continue;
    }
    if (listener.access == Settings{{"allow_anonymous", "false"}} ||
        (listener.access.size() == 2 && listener.access.contains("acl_file") &&
         listener.access["allow_anonymous"] == "false")) {
      set_up.note(listener.place, "a way to log in",
                  "the listener has neither password_file nor allow_anonymous true", true);
    }
    usable.push_back(std::move(listener));
  }
  return usable;
}

// Rubus has one WebSocket port, and MQTT clients on it follow the first MQTT listener.
std::optional<ListenerSetUp> take_websocket(SetUp& set_up, std::vector<ListenerSetUp>& listeners) {
  const auto websockets = std::stable_partition(
      listeners.begin(), listeners.end(), [](const auto& each) { return !each.is_websocket; });
  if (websockets == listeners.end()) {
    return std::nullopt;
  }
  std::stable_partition(websockets, listeners.end(),
                        [](const auto& each) { return !each.tls.empty(); });
  ListenerSetUp chosen = *websockets;
  for (auto other = std::next(websockets); other != listeners.end(); ++other) {
    set_up.note(other->place, "listener", "Rubus has one WebSocket port", true);
  }
  listeners.erase(websockets, listeners.end());
  const auto alike = std::ranges::find(listeners, chosen.access, &ListenerSetUp::access);
  if (alike != listeners.end()) {
    std::rotate(listeners.begin(), alike, std::next(alike));
  } else {  // one on any free loopback port carries the settings
    ListenerSetUp& carrier = *listeners.insert(listeners.begin(), chosen);
    carrier.host = "127.0.0.1";
    carrier.port = "-1";
  }
  return chosen;
}

std::string settings_text(const Settings& settings, const std::string& indent) {
  std::string text;
  for (const auto& [key, value] : settings) {
    text.append(indent).append(key).append(": ").append(value).append("\n");
  }
  return text;
}

std::string port_text(const ListenerSetUp& listener, const std::string& indent) {
  std::string text = indent + "port: " + listener.port + "\n";
  if (!listener.host.empty()) {
    text += indent + "host: " + config_string(listener.host) + "\n";
  }
  if (!listener.tls.empty()) {
    text += indent + "tls {\n" + settings_text(listener.tls, indent + "  ") + indent + "}\n";
  }
  return text;
}

std::string mqtt_text(const SetUp& set_up, const std::vector<ListenerSetUp>& listeners) {
  std::string text = "mqtt {\n" + settings_text(set_up.mqtt, "  ") + "  listeners: [\n";
  for (const ListenerSetUp& listener : listeners) {
    text += "    {\n" + port_text(listener, "      ") + settings_text(listener.access, "      ") +
            "    }\n";
  }
  return text + "  ]\n}\n";
}

}  // namespace

Conversion convert(const std::string& path, const ConversionSource& source,
                   const std::string& admin_password) {
  SetUp set_up;
  set_up.listeners.front().place = path;
  Conversion result;
  result.error = read_conf(set_up, path, source, false);
  if (result.error.has_value()) {
    return result;
  }
  std::vector<ListenerSetUp> listeners = usable_listeners(set_up);
  const std::optional<ListenerSetUp> websocket = take_websocket(set_up, listeners);
  std::string& text = result.config;
  for (const ConversionNote& note : set_up.notes) {
    text += note.is_loss ? "# " + note.text + "\n" : "";
  }
  text += text.empty() ? "" : "\n";
  text +=
      "# NATS clients, such as `rubus mqtt`, are not subject to the MQTT password and ACL files.\n"
      "listen: \"127.0.0.1:4222\"\n"
      "authorization { users: [{ user: rubus-admin, password: " +
      config_string(admin_password) + ", allowed_connection_types: [STANDARD] }] }\n\n" +
      settings_text(set_up.top, "") + "jetstream { store_dir: " + config_string(set_up.store_dir) +
      " }\n" + mqtt_text(set_up, listeners);
  if (websocket.has_value()) {
    text += "websocket {\n" + port_text(*websocket, "  ") +
            (websocket->tls.empty() ? "  no_tls: true\n" : "") + "}\n";
  }
  result.notes = std::move(set_up.notes);
  return result;
}

}  // namespace rubus::io::mosquitto
