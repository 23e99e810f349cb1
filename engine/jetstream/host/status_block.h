// Header blocks of the status messages that a consumer sends to its clients.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"

namespace rubus {

inline std::string status_block(std::string_view status, std::string_view more) {
  std::string block = "NATS/1.0 ";
  return block.append(status).append("\r\n").append(more).append("\r\n");
}

inline void append_header(std::string& block, std::string_view name, std::uint64_t value) {
  block.append(name).append(": ");
  append_number(block, value);
  block.append("\r\n");
}

}  // namespace rubus
