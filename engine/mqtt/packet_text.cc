#include "engine/mqtt/packet_text.h"

#include <array>

#include "engine/base/text_number.h"
#include "engine/mqtt/packet_decoder.h"
#include "engine/text/quoted.h"

namespace rubus::mqtt {

std::string packet_text(const Packet& packet, Version version) {
  constexpr std::array<std::string_view, 16> names = {
      "RESERVED", "CONNECT",  "CONNACK",    "PUBLISH", "PUBACK",      "PUBREC",
      "PUBREL",   "PUBCOMP",  "SUBSCRIBE",  "SUBACK",  "UNSUBSCRIBE", "UNSUBACK",
      "PINGREQ",  "PINGRESP", "DISCONNECT", "AUTH"};
  const PacketType type = packet.type();
  if (Publish publish;
      type == PacketType::publish && !decode(packet, version, publish).has_value()) {
    return publish_text(publish.topic, publish.qos, publish.retain, publish.payload.size());
  }
  std::string text = "[";
  text.append(names[static_cast<std::size_t>(type)]);
  if (FilterRequest request; (type == PacketType::subscribe || type == PacketType::unsubscribe) &&
                             !decode(packet, version, request).has_value()) {
    for (const RequestedFilter& filter : request.filters) {
      text.append(" ").append(in_quotes(filter.text));
    }
  }
  return text + "]";
}

std::string publish_text(std::string_view topic, std::uint8_t qos, bool retain, std::size_t size) {
  return "[PUBLISH " + in_quotes(topic) + " QoS=" + number_text(qos) + (retain ? " retain" : "") +
         " size=" + number_text(size) + "]";
}

}  // namespace rubus::mqtt
