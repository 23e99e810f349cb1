// The path of a message: the places that it has left through imports, on any server. A place is a
// subject in one account of one cluster. A message enters no place on its path again, so imports
// that form a cycle over leaf connections come to an end. See ADR 98.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/checksum.h"

namespace rubus {

// A list, newest first, whose nodes live on the stack or in the parser of a link.
struct VisitedPlace {
  const VisitedPlace* before = nullptr;
  std::uint64_t id = 0;
};

// A cycle that renames its message repeats no place. It ends when a leaf connection brings a path
// of this length. Links carry no more places than this.
constexpr std::size_t path_length_max = 32;

// How often a message is passed on for a queue group whose members decline it (ADR 162).
constexpr std::uint8_t reroutes_max = 4;

// A server outside a cluster goes by its own name.
inline std::uint64_t subject_space_id(std::string_view cluster, std::string_view account) {
  return hash_of(account, hash_of(cluster));
}

inline std::uint64_t place_id(std::uint64_t subject_space, std::string_view subject) {
  return hash_of(subject, subject_space);
}

inline bool has_visited(const VisitedPlace* path, std::uint64_t id) {
  while (path != nullptr && path->id != id) {
    path = path->before;
  }
  return path != nullptr;
}

inline std::size_t length_of(const VisitedPlace* path) {
  std::size_t length = 0;
  for (; path != nullptr; path = path->before) {
    ++length;
  }
  return length;
}

}  // namespace rubus
