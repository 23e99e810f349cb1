#include "engine/mqtt/packet_decoder.h"

#include "engine/routing/mqtt_topic.h"

namespace rubus::mqtt {

namespace {

// The reason codes other than 0 that each packet may carry.
constexpr std::string_view publish_reasons = "\x10\x80\x83\x87\x90\x91\x97\x99";
constexpr std::string_view release_reasons = "\x92";
constexpr std::string_view disconnect_reasons =
    "\x04\x80\x81\x82\x83\x87\x89\x8B\x8D\x8E\x8F\x90\x93\x94\x95\x96\x97\x98\x99\x9A\x9B\x9C\x9D"
    "\x9E\x9F\xA0\xA1\xA2";

// MQTT 3.1 does not reserve the flags, and sets DUP on any packet that it repeats.
void require_flags(FieldReader& reader, const Packet& packet, Version version, unsigned flags) {
  reader.require(packet.flags() == flags || version == Version::v3_1, Reason::malformed_packet,
                 "the reserved flags of the fixed header are wrong");
}

FieldReader open_packet(const Packet& packet, Version version, unsigned flags) {
  FieldReader reader(packet.body);
  require_flags(reader, packet, version, flags);
  return reader;
}

std::uint16_t read_packet_id(FieldReader& reader) {
  const std::uint16_t id = reader.two_bytes();
  reader.require(id != 0, Reason::protocol_error, "the packet identifier is 0");
  return id;
}

Reason read_reason(FieldReader& reader, std::string_view allowed) {
  const std::uint8_t code = reader.at_end() ? std::uint8_t{0} : reader.byte();
  reader.require(code == 0 || allowed.find(static_cast<char>(code)) != std::string_view::npos,
                 Reason::protocol_error, "the reason code is not allowed in this packet");
  return static_cast<Reason>(code);
}

void read_protocol(FieldReader& reader, Connect& connect) {
  const std::string_view name = reader.binary();
  reader.require(name == "MQTT" || name == "MQIsdp", Reason::malformed_packet,
                 "the protocol name is not MQTT");
  const std::uint8_t byte = reader.byte();
  const auto version = static_cast<Version>(byte & 0x7FU);
  const bool is_known = name == "MQTT" ? version == Version::v3_1_1 || version == Version::v5
                                       : version == Version::v3_1;
  reader.require(is_known, Reason::unsupported_protocol_version,
                 "the protocol version is not 3.1, 3.1.1 or 5");
  if (is_known) {
    connect.limits.version = version;
    connect.is_bridge = byte >= 0x80 && version != Version::v5;
  }
  if (connect.is_bridge) {
    // By default Mosquitto acknowledges and drops QoS 2 messages beyond this many in flight.
    connect.limits.receive_maximum = 20;
  }
}

void read_connect_properties(FieldReader& reader, Connect& connect) {
  const Properties properties = reader.properties(
      {PropertyId::session_expiry, PropertyId::receive_maximum, PropertyId::maximum_packet_size,
       PropertyId::topic_alias_maximum, PropertyId::request_response_information,
       PropertyId::request_problem_information, PropertyId::authentication_method,
       PropertyId::authentication_data});
  ClientLimits& limits = connect.limits;
  connect.session_expiry = properties.number(PropertyId::session_expiry).value_or(0);
  limits.wants_problem_information =
      properties.number(PropertyId::request_problem_information) != 0U;
  limits.topic_alias_maximum =
      static_cast<std::uint16_t>(properties.number(PropertyId::topic_alias_maximum).value_or(0));
  limits.receive_maximum =
      static_cast<std::uint16_t>(properties.number(PropertyId::receive_maximum).value_or(0xFFFF));
  reader.require(limits.receive_maximum != 0, Reason::protocol_error, "Receive Maximum is 0");
  const std::uint32_t size =
      properties.number(PropertyId::maximum_packet_size).value_or(packet_bytes_max);
  reader.require(size != 0, Reason::protocol_error, "Maximum Packet Size is 0");
  if (size != 0 && size < packet_bytes_max) {
    limits.maximum_packet_size = size;
  }
  reader.require(!properties.find(PropertyId::authentication_method).has_value(),
                 Reason::bad_authentication_method, "enhanced authentication is not supported");
  reader.require(!properties.find(PropertyId::authentication_data).has_value(),
                 Reason::protocol_error, "authentication data needs an authentication method");
}

Publish read_will(FieldReader& reader, unsigned flags, Version version) {
  Publish will;
  will.qos = static_cast<std::uint8_t>(flags >> 3U & 3U);
  will.retain = (flags & 0x20U) != 0;
  reader.require(will.qos <= 2, Reason::malformed_packet, "the QoS of the will is 3");
  if (version == Version::v5) {
    will.properties = reader.properties({PropertyId::will_delay, PropertyId::payload_format,
                                         PropertyId::message_expiry, PropertyId::content_type,
                                         PropertyId::response_topic, PropertyId::correlation_data});
  }
  will.topic = reader.string();
  will.payload = reader.binary();
  return will;
}

FilterOptions read_filter_options(FieldReader& reader, Version version, std::uint32_t identifier) {
  const unsigned bits = reader.byte();
  const FilterOptions options{identifier, static_cast<std::uint8_t>(bits & 3U), (bits & 4U) != 0,
                              (bits & 8U) != 0, static_cast<RetainHandling>(bits >> 4U & 3U)};
  reader.require(bits < (version == Version::v5 ? 0x40U : 0x04U), Reason::malformed_packet,
                 "reserved subscription options are set");
  reader.require(options.qos <= 2, Reason::protocol_error, "the requested QoS is 3");
  reader.require(options.retain_handling <= RetainHandling::never, Reason::protocol_error,
                 "Retain Handling is 3");
  return options;
}

}  // namespace

MaybeError decode(const Packet& packet, Connect& connect) {
  FieldReader reader(packet.body);
  read_protocol(reader, connect);
  const Version version = connect.limits.version;
  require_flags(reader, packet, version, 0);
  const unsigned flags = reader.byte();
  const bool has_will = (flags & 0x04U) != 0;
  const bool has_password = (flags & 0x40U) != 0;
  const bool has_username = (flags & 0x80U) != 0;
  connect.clean_start = (flags & 0x02U) != 0;
  if (version != Version::v3_1) {
    reader.require((flags & 0x01U) == 0, Reason::malformed_packet,
                   "the reserved connect flag is set");
    reader.require(has_will || (flags & 0x38U) == 0, Reason::malformed_packet,
                   "will flags are set without a will");
  }
  reader.require(has_username || !has_password || version == Version::v5, Reason::malformed_packet,
                 "a password needs a user name");
  connect.keep_alive = reader.two_bytes();
  if (version == Version::v5) {
    read_connect_properties(reader, connect);
  }
  connect.client_id = reader.string();
  if (has_will) {
    connect.will = read_will(reader, flags, version);
  }
  // In MQTT 3.1 the packet may end before the credentials that its flags announce.
  if (has_username && (version != Version::v3_1 || !reader.at_end())) {
    connect.username = reader.string();
  }
  if (has_password && (version != Version::v3_1 || !reader.at_end())) {
    connect.password = reader.binary();
  }
  return reader.finish();
}

MaybeError decode(const Packet& packet, Version version, Publish& publish) {
  FieldReader reader(packet.body);
  publish.qos = static_cast<std::uint8_t>(packet.flags() >> 1U & 3U);
  publish.retain = packet.is_retained();
  publish.topic = reader.binary();
  if (publish.qos == 0) {
    reader.require((packet.flags() & 8U) == 0, Reason::malformed_packet, "DUP is set at QoS 0");
  } else {
    reader.require(publish.qos <= 2, Reason::malformed_packet, "the QoS is 3");
    publish.packet_id = read_packet_id(reader);
  }
  if (version == Version::v5) {
    publish.properties = reader.properties({PropertyId::payload_format, PropertyId::message_expiry,
                                            PropertyId::content_type, PropertyId::response_topic,
                                            PropertyId::correlation_data, PropertyId::topic_alias});
  }
  publish.payload = reader.take_rest();
  return reader.finish();
}

MaybeError decode(const Packet& packet, Version version, Acknowledgement& acknowledgement) {
  FieldReader reader = open_packet(packet, version, packet.type() == PacketType::pubrel ? 2 : 0);
  acknowledgement.packet_id = read_packet_id(reader);
  if (version == Version::v5) {
    acknowledgement.reason =
        read_reason(reader, packet.type() < PacketType::pubrel ? publish_reasons : release_reasons);
    if (!reader.at_end()) {
      reader.properties({PropertyId::reason_string});
    }
  }
  return reader.finish();
}

MaybeError decode(const Packet& packet, Version version, FilterRequest& request) {
  const bool is_subscribe = packet.type() == PacketType::subscribe;
  FieldReader reader = open_packet(packet, version, 2);
  request.packet_id = read_packet_id(reader);
  Properties properties;
  if (version == Version::v5) {
    properties = is_subscribe ? reader.properties({PropertyId::subscription_identifier})
                              : reader.properties({});
  }
  const std::uint32_t identifier =
      properties.number(PropertyId::subscription_identifier).value_or(0);
  reader.require(!reader.at_end(), Reason::protocol_error, "the packet has no topic filter");
  while (!reader.at_end()) {
    RequestedFilter& filter = request.filters.emplace_back();
    filter.text = reader.string();
    if (is_subscribe) {
      filter.options = read_filter_options(reader, version, identifier);
    }
    const std::optional<ParsedFilter> parsed = parse_filter(filter.text);
    reader.require(parsed.has_value(), Reason::malformed_packet, "a topic filter is invalid");
    reader.require(!parsed.has_value() || parsed->group.empty() || !filter.options.no_local,
                   Reason::protocol_error, "No Local is set on a shared subscription");
    reader.require(request.filters.size() <= FilterRequest::filters_max, Reason::quota_exceeded,
                   "the packet has more than 10,000 topic filters");
  }
  return reader.finish();
}

MaybeError decode(const Packet& packet, Version version, Disconnect& disconnect) {
  FieldReader reader = open_packet(packet, version, 0);
  if (version == Version::v5) {
    disconnect.reason = read_reason(reader, disconnect_reasons);
    if (!reader.at_end()) {
      const Properties properties = reader.properties(
          {PropertyId::session_expiry, PropertyId::reason_string, PropertyId::server_reference});
      disconnect.session_expiry = properties.number(PropertyId::session_expiry);
    }
  }
  return reader.finish();
}

MaybeError decode_ping(const Packet& packet, Version version) {
  return open_packet(packet, version, 0).finish();
}

}  // namespace rubus::mqtt
