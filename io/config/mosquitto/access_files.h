// Mosquitto's password file and ACL file.
//
// As in Mosquitto, an unusable password entry is left out, and an invalid ACL line is an error.
// No message quotes a password or a hash.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/seam/mqtt_options.h"

namespace rubus::io::mosquitto {

struct FileProblem {
  std::size_t line = 0;
  std::string text;
  bool is_error = false;
};

// Both replace their part of `access`, and return at most the first 20 errors and 20 warnings.
std::vector<FileProblem> read_password_file(std::string_view text, MosquittoAccess& access);
std::vector<FileProblem> read_acl_file(std::string_view text, MosquittoAccess& access);

}  // namespace rubus::io::mosquitto
