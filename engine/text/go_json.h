// Reads JSON into fields as Go's encoding/json reads it into a struct, complaints included.
//
// Keys without regard to case, the last of several counts, null leaves a number, text or truth as
// it is and empties a list. A value of a wrong type is told but does not stop the reading, an
// unknown word does; of the first kind the first one is told. Source: the documentation of
// encoding/json; checked on a running nats-server.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/ensure.h"
#include "engine/base/time.h"

namespace rubus {

struct GoObject;

using GoMap = std::vector<std::pair<std::string, std::string>>;  // in the order of the text

// Go's int; a plain std::int64_t is its int64, which only the complaints tell apart.
struct GoInt {
  std::int64_t* place;
};

// One of several words, kept as its index.
struct GoWord {
  std::span<const std::string_view> words;
  std::uint8_t* place;
  // Of another word, which follows where this ends with a blank; empty: that of most types.
  std::string_view complaint = {};
};

// For an enumeration whose values are the indices of `words`.
template <class Enum>
GoWord go_word(std::span<const std::string_view> words, Enum& place,
               std::string_view complaint = {}) {
  static_assert(sizeof(Enum) == 1);
  return {words, reinterpret_cast<std::uint8_t*>(&place), complaint};
}

template <class Enum>
std::string_view word_of(std::span<const std::string_view> words, Enum value) {
  const auto index = static_cast<std::size_t>(value);
  ensure(index < words.size(), "each value of an enumeration has a word");
  return words[index];
}

// A list of objects, or an optional one. `add` is called for each and passes its places to `read`.
struct GoElements {
  using Read = std::function<void(const GoObject&)>;
  std::string_view list_type;  // Go's name; empty for an optional object
  std::function<void(const Read& read)> add;
};

// A time, and the zone in which it was written.
struct GoZonedTime {
  std::optional<WallTime>* place = nullptr;
  std::int16_t* zone_minutes = nullptr;
};

using GoPlace =
    std::variant<bool*, std::string*, std::int32_t*, std::int64_t*, GoInt, std::uint64_t*,
                 Duration*, std::optional<WallTime>*, GoZonedTime, std::vector<std::string>*,
                 std::vector<Duration>*, GoMap*, GoWord, const GoObject*, const GoElements*>;

struct GoField {
  std::string_view key;  // in lower case
  GoPlace place;
};

struct GoObject {
  std::string_view type;  // Go's name, for complaints
  std::span<const GoField> fields;
  bool* is_there = nullptr;  // set to whether the value is an object
};

// Empty: all is well. Strict: unknown keys are refused, several values may follow each other, and
// white space alone is none. Otherwise exactly one value, and unknown keys are skipped.
std::string read_go_json(std::string_view json, bool is_strict, const GoObject& object);

}  // namespace rubus
