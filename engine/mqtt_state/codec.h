// Encodes the values of the MQTT state protocol and log. A struct lists its members in fields();
// a variant is its index and its value, so alternatives may only be appended.
// Decoded string views point into the input.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>

#include "engine/base/packed.h"
#include "engine/mqtt_state/session_link.h"

namespace rubus::mqtt_state {

using mqtt::StateMessage;
using mqtt::StateResult;
using mqtt::StateSubscription;

template <class T>
auto fields_of(T& v) {
  if constexpr (std::is_same_v<const T, const StateMessage>) {
    return std::tie(v.subject, v.reply, v.headers, v.qos, v.retain, v.expiry, v.payload);
  } else if constexpr (std::is_same_v<const T, const StateSubscription>) {
    return std::tie(v.filter, v.subject, v.identifier, v.qos, v.is_shared, v.no_local,
                    v.retain_as_published);
  } else {
    return T::fields(v);
  }
}

class Encoder {
 public:
  explicit Encoder(std::string& bytes) : writer_(bytes) {}

  template <class T>
  void put(const T& value) {
    if constexpr (std::is_unsigned_v<T> || std::is_enum_v<T>) {
      writer_.number(static_cast<std::uint64_t>(value));
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      writer_.text(value);
    } else if constexpr (!std::is_empty_v<T>) {
      std::apply([this](const auto&... each) { (this->put(each), ...); }, fields_of(value));
    }
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value.has_value()) {
      put(*value);
    }
  }
  template <class T>
  void put(const std::vector<T>& values) {
    put(values.size());
    for (const T& each : values) {
      put(each);
    }
  }
  template <class... T>
  void put(const std::variant<T...>& value) {
    put(value.index());
    std::visit([this](const auto& each) { this->put(each); }, value);
  }

 private:
  PackWriter writer_;
};

class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : reader_(bytes) {}

  // False at the end of the input, and for invalid input.
  template <class T>
  bool next(T& value) {
    if (reader_.rest().empty()) {
      return false;
    }
    get(value);
    return !reader_.failed();
  }
  bool is_done() const { return reader_.is_done(); }

 private:
  template <class T>
  void get(T& value) {
    if constexpr (std::is_enum_v<T>) {
      std::underlying_type_t<T> number = 0;
      get(number);
      value = T{number};
    } else if constexpr (std::is_unsigned_v<T>) {
      const std::uint64_t number = reader_.number();
      value = static_cast<T>(number);
      if (static_cast<std::uint64_t>(value) != number) {
        reader_.fail();
      }
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      value = reader_.text();
    } else if constexpr (!std::is_empty_v<T>) {
      std::apply([this](auto&... each) { (this->get(each), ...); }, fields_of(value));
    }
  }
  template <class T>
  void get(std::optional<T>& value) {
    value.reset();
    if (reader_.truth()) {
      get(value.emplace());
    }
  }
  template <class T>
  void get(std::vector<T>& values) {
    values.clear();
    for (std::uint64_t left = reader_.count(); left > 0 && !reader_.failed(); --left) {
      get(values.emplace_back());
    }
  }
  template <class... T>
  void get(std::variant<T...>& value) {
    const std::uint64_t wanted = reader_.number();
    std::uint64_t index = 0;
    if (!((index++ == wanted && (get(value.template emplace<T>()), true)) || ...)) {
      reader_.fail();
    }
  }

  PackReader reader_;
};

template <class T>
std::string encode(const T& value) {
  std::string bytes;
  Encoder(bytes).put(value);
  return bytes;
}

template <class T>
bool decode(std::string_view bytes, T& value) {
  Decoder decoder(bytes);
  return decoder.next(value) && decoder.is_done();
}

}  // namespace rubus::mqtt_state
