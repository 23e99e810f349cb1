// Header blocks of the status messages that a consumer sends to its clients.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "engine/consumer/consumer.h"

namespace rubus {

inline constexpr std::string_view no_responders_block = "NATS/1.0 503\r\n\r\n";

inline std::string status_block(std::string_view status, std::string_view more) {
  std::string block = "NATS/1.0 ";
  return block.append(status).append("\r\n").append(more).append("\r\n");
}

inline void append_header(std::string& block, std::string_view name, std::uint64_t value) {
  block.append(name).append(": ");
  append_number(block, value);
  block.append("\r\n");
}

inline std::string heartbeat_block(const Consumer& consumer, std::string_view stalled_on) {
  std::string more;
  append_header(more, "Nats-Last-Consumer", consumer.delivered().consumer);
  append_header(more, "Nats-Last-Stream", consumer.delivered().stream);
  if (!stalled_on.empty()) {
    more.append("Nats-Consumer-Stalled: ").append(stalled_on).append("\r\n");
  }
  return status_block("100 Idle Heartbeat", more);
}

}  // namespace rubus
