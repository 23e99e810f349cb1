#include "engine/mqtt/field_reader.h"

#include <algorithm>

#include "engine/routing/mqtt_topic.h"

namespace rubus::mqtt {

std::optional<Property> Properties::find(PropertyId id) const {
  for (FieldReader reader(bytes); !reader.at_end();) {
    if (const Property each = reader.property(); each.id == id) {
      return each;
    }
  }
  return std::nullopt;
}

std::optional<std::uint32_t> Properties::number(PropertyId id) const {
  const std::optional<Property> found = find(id);
  return found.has_value() ? std::optional(found->number) : std::nullopt;
}

std::string_view FieldReader::string() {
  const std::string_view text = binary();
  require(is_valid_string(text), Reason::malformed_packet,
          "a string is not valid UTF-8 or contains U+0000");
  return text;
}

std::uint32_t FieldReader::variable_integer() {
  std::uint32_t value = 0;
  for (unsigned shift = 0; shift < 28; shift += 7) {
    const std::uint8_t digit = byte();
    value |= (digit & 0x7FU) << shift;
    if (digit < 0x80) {
      require(digit != 0 || shift == 0, Reason::malformed_packet,
              "a variable byte integer is not in its shortest form");
      return value;
    }
  }
  require(false, Reason::malformed_packet, "a variable byte integer has more than four bytes");
  return 0;
}

Property FieldReader::property() {
  Property read;
  read.id = static_cast<PropertyId>(byte());
  switch (read.id) {
    case PropertyId::payload_format:
    case PropertyId::request_problem_information:
    case PropertyId::request_response_information:
    case PropertyId::subscription_identifiers_available:
      read.number = byte();
      require(read.number <= 1, Reason::protocol_error, "a flag property is neither 0 nor 1");
      return read;
    case PropertyId::server_keep_alive:
    case PropertyId::receive_maximum:
    case PropertyId::topic_alias_maximum:
    case PropertyId::topic_alias:
      read.number = two_bytes();
      return read;
    case PropertyId::message_expiry:
    case PropertyId::session_expiry:
    case PropertyId::will_delay:
    case PropertyId::maximum_packet_size:
      read.number = integer(4);
      return read;
    case PropertyId::subscription_identifier:
      read.number = variable_integer();
      require(read.number != 0, Reason::protocol_error, "the subscription identifier is 0");
      return read;
    case PropertyId::response_topic:
      read.text = string();
      require(is_valid_topic(read.text), Reason::protocol_error,
              "the response topic is empty or contains a wildcard");
      return read;
    case PropertyId::user_property:
      read.name = string();
      [[fallthrough]];
    case PropertyId::content_type:
    case PropertyId::assigned_client_identifier:
    case PropertyId::authentication_method:
    case PropertyId::server_reference:
    case PropertyId::reason_string:
      read.text = string();
      return read;
    case PropertyId::correlation_data:
    case PropertyId::authentication_data:
      read.text = binary();
      return read;
  }
  require(false, Reason::malformed_packet, "a property is unknown");
  return {};
}

Properties FieldReader::properties(std::initializer_list<PropertyId> allowed) {
  const std::string_view bytes = take(variable_integer());
  FieldReader list(bytes);
  std::uint64_t seen = 0;
  while (!list.at_end()) {
    const PropertyId id = list.property().id;
    if (id != PropertyId::user_property) {
      const std::uint64_t bit = std::uint64_t{1} << static_cast<unsigned>(id);
      list.require(std::find(allowed.begin(), allowed.end(), id) != allowed.end(),
                   id == PropertyId::subscription_identifier ? Reason::protocol_error
                                                             : Reason::malformed_packet,
                   "a property is not allowed in this packet");
      list.require((seen & bit) == 0, Reason::protocol_error, "a property appears twice");
      seen |= bit;
    }
  }
  if (const MaybeError error = list.finish()) {
    require(false, error->reason, error->text);
    return {};
  }
  return {bytes};
}

}  // namespace rubus::mqtt
