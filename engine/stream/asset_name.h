// Names of streams and consumers: tokens of the subjects that speak of them, and formerly folders.
// Source: jetstream_api.md sections 3 and 14.
#pragma once

#include <cstddef>
#include <string_view>

#include "engine/text/go_text.h"

namespace rubus {

constexpr std::size_t asset_name_size_max = 255;
constexpr std::size_t asset_description_size_max = 4096;

// Says nothing about the size, which is refused in other words.
// A name must be UTF-8, because it is stored, replicated and listed as JSON.
inline bool is_valid_asset_name(std::string_view name) {
  return !name.empty() && name.find_first_of(" \t\r\n\f.*>\\/") == std::string_view::npos &&
         is_valid_utf8(name);
}

constexpr bool has_path_separator(std::string_view name) {
  return name.find_first_of("\\/") != std::string_view::npos;
}

}  // namespace rubus
