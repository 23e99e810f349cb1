#include "io/config/mosquitto/conversion.h"

#include <algorithm>
#include <utility>

#include "engine/text/go_text.h"
#include "io/config/language/config_text.h"
#include "io/config/mosquitto/listeners.h"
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
    set_up.global.lost_rule = "include_dir";
    return set_up.note(place, "include_dir", "the directory cannot be read", true);
  }
  std::ranges::sort(*paths, {},
                    [](const std::string& path) { return std::pair(lower_case(path), path); });
  for (const std::string& path : *paths) {
    if (const auto error =
            path.ends_with(".conf") ? read_conf(set_up, path, source, true) : std::nullopt) {
      set_up.global.lost_rule = "include_dir";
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
    text += indent + "host: " + config_string(listener.host) +
            (listener.host == any_ipv4_host ? "  # IPv4 only; \"0.0.0.0\" includes IPv6\n" : "\n");
  }
  if (listener.is_websocket) {
    text += indent + "websocket: true\n";
  }
  if (!listener.tls.empty()) {
    text += indent + "tls {\n" + settings_text(listener.tls, indent + "  ") + indent + "}\n";
  }
  return text;
}

std::string mqtt_text(const SetUp& set_up, const std::vector<ListenerSetUp>& listeners) {
  std::string text =
      "mqtt {\n" + settings_text(set_up.mqtt, "  ") +
      "  # While it cannot store, Rubus acknowledges nothing, and Zigbee2MQTT cannot start. With\n"
      "  # this it acknowledges as Mosquitto does, but queues and streams can miss those "
      "messages.\n"
      "  # acknowledge_from_memory: true\n"
      "  listeners: [\n";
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
  const std::vector<ListenerSetUp> listeners = settle_listeners(set_up, source);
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
  result.notes = std::move(set_up.notes);
  return result;
}

}  // namespace rubus::io::mosquitto
