// SetUp: what the lines of a mosquitto.conf say, in the terms of a Rubus configuration.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "io/config/mosquitto/conversion.h"

namespace rubus::io::mosquitto {

// Rubus keys with their values in the configuration language.
using Settings = std::map<std::string, std::string>;

// Mosquitto's bundled plugins for the two access files are understood. Any other may restrict
// access.
struct PluginSetUp {
  enum class Kind : std::uint8_t { password_file, acl_file, harmless, unknown };
  Kind kind = Kind::unknown;
  std::string name;  // for plugin_use
  std::string file;  // as in Settings
};

// The access settings of all listeners, or of one.
struct AccessSetUp {
  Settings settings;
  std::vector<std::size_t> plugins;  // indexes in SetUp::plugins
  std::string lost_rule;             // the key of a restriction that cannot be carried over
};

struct ListenerSetUp {
  enum class Family : std::uint8_t { both, ipv4, ipv6 };

  std::string place;  // "FILE:LINE" of its `listener` line
  std::string host;
  std::string port = "1883";
  bool is_declared = false;  // false: the default listener, and no line has configured it
  bool is_websocket = false;
  Family family = Family::both;
  std::string device;  // of bind_interface
  bool ties_client_id_to_user = false;
  std::string obstacle;  // why it is left out
  Settings tls;
  Settings identity;  // use_identity_as_username and use_subject_as_username
  AccessSetUp own;
  Settings access;  // the result
};

struct SetUp {
  void note(const std::string& place, std::string_view key, std::string_view reason, bool is_loss);

  Settings top;
  Settings mqtt;
  AccessSetUp global;
  std::vector<PluginSetUp> plugins;
  std::string store_dir = "data";
  bool has_settings_per_listener = false;
  std::vector<ListenerSetUp> listeners{1};  // the first is the default listener
  std::vector<ConversionNote> notes;
};

// Applies one line other than include_dir.
void apply_line(SetUp& set_up, const std::string& place, std::string_view key,
                std::string_view value);

// A string in the configuration language.
std::string config_string(std::string_view text);

}  // namespace rubus::io::mosquitto
