// Converts a mosquitto.conf, with the meaning that it has in Mosquitto 2.
//
// Every line is either carried over or named in a note. A listener whose protection cannot be
// carried over is left out, or refuses every client. Notes name keys but no values, which may be
// passwords.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "io/config/language/config_parser.h"

namespace rubus::io::mosquitto {

struct ConversionNote {
  std::string text;      // "FILE:LINE: KEY: reason"
  bool is_loss = false;  // false: Rubus does not need the line
};

struct Conversion {
  std::string config;
  std::vector<ConversionNote> notes;
  std::optional<std::string> error;  // the file itself cannot be read
};

struct ConversionSource {
  std::function<FileReading(const std::string& path)> read_file;
  // The paths of the files in a directory, or nothing if it cannot be read.
  std::function<std::optional<std::vector<std::string>>(const std::string& path)> list_directory;
};

// The result locks the NATS side of the server with a user that has `admin_password`.
Conversion convert(const std::string& path, const ConversionSource& source,
                   const std::string& admin_password);

}  // namespace rubus::io::mosquitto
