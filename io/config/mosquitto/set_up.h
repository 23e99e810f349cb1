// SetUp: what the lines of a mosquitto.conf say, in the terms of a Rubus configuration.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "io/config/mosquitto/conversion.h"

namespace rubus::io::mosquitto {

// Rubus keys with their values in the configuration language.
using Settings = std::map<std::string, std::string>;

struct ListenerSetUp {
  std::string place;  // "FILE:LINE" of its `listener` line
  std::string host;
  std::string port = "1883";
  bool is_declared = false;  // false: the default listener, and no line has configured it
  bool is_websocket = false;
  std::string obstacle;  // why it is left out
  Settings tls;
  Settings identity;  // use_identity_as_username and use_subject_as_username
  Settings access;    // only with per_listener_settings
};

struct SetUp {
  void note(const std::string& place, std::string_view key, std::string_view reason, bool is_loss);

  Settings top;
  Settings mqtt;
  Settings access;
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
