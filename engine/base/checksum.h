// hash_of(): XXH3 (libxxhash), the same value on every machine and build; for hash tables and
// for the framing checksums of recordings.
//
// Tables whose keys clients or peers choose take a seed that these cannot know: without one it is
// easy to write any number of subjects that all fall into the same place.
#pragma once

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstdint>
#include <string_view>

#if defined(__x86_64__) || defined(__aarch64__)
static_assert(XXH_VECTOR != XXH_SCALAR, "checksums use SSE2 or NEON, which every such CPU has");
#endif

namespace rubus {

inline std::uint64_t hash_of(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

inline std::uint64_t hash_of(std::string_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

inline std::uint64_t hash_of(std::uint64_t value) {
  value = (value ^ (value >> 32U)) * 0xD6E8FEB86659FD93ULL;
  return value ^ (value >> 32U);
}

}  // namespace rubus
