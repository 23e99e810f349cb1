// The real ConfigSource: files of this machine and variables of this process.
#pragma once

#include "io/config/language/config_parser.h"

namespace rubus::io {

// Refuses a file of more than `size_max` bytes, or a large binary one, without loading it.
FileReading read_text_file(const std::string& path, std::size_t size_max);

ConfigSource world_config_source();

}  // namespace rubus::io
