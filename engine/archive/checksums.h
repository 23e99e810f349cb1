// The checksums of nats-server's files: CRC-32C in S2 frames, and 64-bit HighwayHash, keyed with
// the SHA-256 of a name, on messages and metadata. They detect corruption and authenticate nothing.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace rubus::archive {

using HashKey = std::array<char, 32>;

std::uint32_t crc32c(std::string_view bytes);
HashKey sha256(std::string_view bytes);
// Hashes the concatenation of `parts`.
std::uint64_t highway_hash(const HashKey& key, std::initializer_list<std::string_view> parts);

// highway_hash() of bytes that arrive in pieces.
class HighwayHasher {
 public:
  explicit HighwayHasher(const HashKey& key);
  void add(std::string_view bytes);
  std::uint64_t finish() const;

 private:
  std::array<std::uint64_t, 16> state_;
  std::string rest_;  // less than a packet
};

// The content of a meta.sum file. `owner` is "STREAM" or "STREAM/CONSUMER".
std::string metadata_checksum(std::string_view owner, std::string_view metadata);

}  // namespace rubus::archive
