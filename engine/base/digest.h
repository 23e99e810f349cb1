// Digest: a 64-bit ordered hash of state, for the step digests that prove determinism.
//
// Invariant: the same sequence of add() calls gives the same value on every machine and build.
// Not cryptographic; it only has to notice that two runs differ.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace rubus {

class Digest {
 public:
  void add(std::uint64_t value) {
    std::uint64_t mixed = (state_ ^ value) * 0x9E3779B97F4A7C15ULL;
    mixed ^= mixed >> 32;
    mixed *= 0xD6E8FEB86659FD93ULL;
    state_ = mixed ^ (mixed >> 29);
  }
  void add(std::string_view bytes) {
    add(static_cast<std::uint64_t>(bytes.size()));
    const char* at = bytes.data();
    const char* const end = at + bytes.size();
    for (; end - at >= 8; at += 8) {
      std::uint64_t word = 0;
      std::memcpy(&word, at, sizeof word);
      add(std::endian::native == std::endian::big ? word : __builtin_bswap64(word));
    }
    if (at != end) {
      std::uint64_t word = 0;
      for (; at != end; ++at) {
        word = (word << 8U) | static_cast<unsigned char>(*at);
      }
      add(word);
    }
  }
  std::uint64_t value() const { return state_; }

 private:
  std::uint64_t state_ = 0x5275627573ULL;  // "Rubus"
};

}  // namespace rubus
