// Packets as the trace log shows them: without credentials or payloads.
#pragma once

#include <string>

#include "engine/mqtt/packet_framer.h"

namespace rubus::mqtt {

std::string packet_text(const Packet& packet, Version version);
std::string publish_text(std::string_view topic, std::uint8_t qos, bool retain, std::size_t size);

}  // namespace rubus::mqtt
