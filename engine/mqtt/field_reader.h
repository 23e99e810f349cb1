// FieldReader: the data types of MQTT (sections 1.5 and 2.2.2).
//
// The first error sticks and ends the input. Later reads return zero or nothing, so a caller checks
// once, at the end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "engine/mqtt/protocol.h"

namespace rubus::mqtt {

struct Property {
  PropertyId id = PropertyId::user_property;
  std::uint32_t number = 0;
  std::string_view name;  // of a user property
  std::string_view text;
};

// An encoded property list that has been validated.
struct Properties {
  std::string_view bytes;

  std::optional<Property> find(PropertyId id) const;
  std::optional<std::uint32_t> number(PropertyId id) const;
};

class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t count) {
    require(count <= rest_.size(), Reason::malformed_packet, "the packet ends within a field");
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_rest() { return take(rest_.size()); }
  std::uint8_t byte() { return static_cast<std::uint8_t>(integer(1)); }
  std::uint16_t two_bytes() { return static_cast<std::uint16_t>(integer(2)); }
  std::string_view binary() { return take(two_bytes()); }
  std::string_view string();
  Property property();
  // User properties are always allowed.
  Properties properties(std::initializer_list<PropertyId> allowed);

  bool at_end() const { return rest_.empty(); }
  void require(bool condition, Reason reason, std::string_view text) {
    if (!condition && !error_.has_value()) [[unlikely]] {
      error_ = Error{reason, text};
      rest_ = {};
    }
  }
  MaybeError finish() {
    require(at_end(), Reason::malformed_packet, "the packet has bytes after its last field");
    return error_;
  }

 private:
  std::uint32_t integer(std::size_t size) {
    std::uint32_t value = 0;
    for (const char each : take(size)) {
      value = value << 8U | static_cast<std::uint8_t>(each);
    }
    return value;
  }
  std::uint32_t variable_integer();

  std::string_view rest_;
  MaybeError error_;
};

}  // namespace rubus::mqtt
