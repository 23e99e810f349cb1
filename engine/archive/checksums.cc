#include "engine/archive/checksums.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/archive/little_endian.h"

namespace rubus::archive {

namespace {

// crc_tables[n][b] is the CRC of the byte b followed by n zero bytes.
constexpr auto crc_tables = [] {
  std::array<std::array<std::uint32_t, 256>, 16> tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) {
        crc = (crc >> 1U) ^ ((crc & 1U) * 0x82F63B78U);
      }
      table[byte] = crc;
    }
  }
  return tables;
}();

template <std::size_t bytes_after>
inline std::uint32_t crc_of_word(std::uint32_t word) {
  return crc_tables[bytes_after + 3][word & 0xFFU] ^
         crc_tables[bytes_after + 2][word >> 8U & 0xFFU] ^
         crc_tables[bytes_after + 1][word >> 16U & 0xFFU] ^ crc_tables[bytes_after][word >> 24U];
}

std::uint32_t update_crc(std::uint32_t crc, std::string_view bytes) {
  for (; bytes.size() >= 16; bytes.remove_prefix(16)) {
    const char* const at = bytes.data();
    crc = crc_of_word<0>(load<std::uint32_t>(at + 12)) ^
          crc_of_word<4>(load<std::uint32_t>(at + 8)) ^
          crc_of_word<8>(load<std::uint32_t>(at + 4)) ^
          crc_of_word<12>(load<std::uint32_t>(at) ^ crc);
  }
  for (const char byte : bytes) {
    crc = crc_tables[0][(crc ^ static_cast<std::uint8_t>(byte)) & 0xFFU] ^ crc >> 8U;
  }
  return crc;
}

// x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the CRC's polynomial, and so is its 64th
// power. Dividing by that needs only XORs of whole words, and leaves 209 words for the tables.
constexpr std::size_t fold_degree = 209;

// update_crc() from the initial value, for a whole number of words, at least fold_degree.
std::uint32_t folded_crc(std::string_view bytes) {
  constexpr std::size_t batch = 1024;
  std::array<std::uint64_t, fold_degree + batch> quotient{0xFFFF'FFFFU};  // first the earlier words
  const auto fold = [&](std::size_t at) {
    return load<std::uint64_t>(bytes.data() + 8 * at) ^ quotient[at] ^ quotient[at + 14] ^
           quotient[at + 39] ^ quotient[at + 54] ^ quotient[at + 144];
  };
  while (const std::size_t count = std::min(batch, bytes.size() / 8 - fold_degree)) {
    for (std::size_t at = 0; at < count; ++at) {
      quotient[fold_degree + at] = fold(at);
    }
    std::memmove(quotient.data(), &quotient[count], 8 * fold_degree);
    bytes.remove_prefix(8 * count);
  }
  std::fill(quotient.begin() + fold_degree, quotient.end(), 0);
  std::array<char, 8 * fold_degree> remainder{};
  for (std::size_t at = 0; at < fold_degree; ++at) {
    store(&remainder[8 * at], fold(at));
  }
  return update_crc(0, {remainder.data(), remainder.size()});
}

// FIPS 180-4.
constexpr std::array<std::uint32_t, 64> sha_constants = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

void sha_compress(std::array<std::uint32_t, 8>& state, const char* block) {
  std::array<std::uint32_t, 64> words{};
  for (std::size_t at = 0; at < 16; ++at) {
    words[at] = __builtin_bswap32(load<std::uint32_t>(block + 4 * at));
  }
  for (std::size_t at = 16; at < words.size(); ++at) {
    const std::uint32_t x = words[at - 15];
    const std::uint32_t y = words[at - 2];
    words[at] = words[at - 16] + (std::rotr(x, 7) ^ std::rotr(x, 18) ^ x >> 3U) + words[at - 7] +
                (std::rotr(y, 17) ^ std::rotr(y, 19) ^ y >> 10U);
  }
  std::array<std::uint32_t, 8> working = state;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const auto [a, b, c, d, e, f, g, h] = working;
    const std::uint32_t first = h + (std::rotr(e, 6) ^ std::rotr(e, 11) ^ std::rotr(e, 25)) +
                                ((e & f) ^ (~e & g)) + sha_constants[at] + words[at];
    const std::uint32_t second =
        (std::rotr(a, 2) ^ std::rotr(a, 13) ^ std::rotr(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
    working = {first + second, a, b, c, d + first, e, f, g};
  }
  for (std::size_t at = 0; at < state.size(); ++at) {
    state[at] += working[at];
  }
}

// Two of HighwayHash's four lanes. The pairs exchange values only during finalization.
struct LanePair {
  std::uint64_t v0[2];
  std::uint64_t v1[2];
  std::uint64_t mul0[2];
  std::uint64_t mul1[2];

  // Adds the bytes of `from` in the order 3 12 2 5 14 1 15 0, 11 4 10 13 9 6 8 7.
  [[gnu::always_inline]] static void add_shuffled(const std::uint64_t* from, std::uint64_t* to) {
    constexpr std::uint64_t byte = 0xFF;
    const std::uint64_t low = from[0];
    const std::uint64_t high = from[1];
    to[0] += ((low & byte << 24U) | (high & byte << 32U)) >> 24U |
             ((low & byte << 40U) | (high & byte << 48U)) >> 16U | (low & byte << 16U) |
             (low & byte << 8U) << 32U | (high & byte << 56U) >> 8U | low << 56U;
    to[1] += ((high & byte << 24U) | (low & byte << 32U)) >> 24U | (high & byte << 16U) |
             (high & byte << 40U) >> 16U | (high & byte << 8U) << 24U | (low & byte << 48U) >> 8U |
             (high & byte) << 48U | (low & byte << 56U);
  }

  [[gnu::always_inline]] void multiply(std::size_t lane, std::uint64_t input) {
    v1[lane] += mul0[lane] + input;
    mul0[lane] ^= (v1[lane] & 0xFFFFFFFFU) * (v0[lane] >> 32U);
    v0[lane] += mul1[lane];
    mul1[lane] ^= (v0[lane] & 0xFFFFFFFFU) * (v1[lane] >> 32U);
  }

  [[gnu::always_inline]] void update(std::uint64_t first, std::uint64_t second) {
    multiply(0, first);
    multiply(1, second);
    add_shuffled(v1, v0);
    add_shuffled(v0, v1);
  }
};

class HighwayState {
 public:
  static constexpr std::size_t packet_size = 32;

  explicit HighwayState(const HashKey& key) {
    for (std::size_t lane = 0; lane < 4; ++lane) {
      const auto word = load<std::uint64_t>(key.data() + 8 * lane);
      LanePair& pair = pairs_[lane / 2];
      pair.v0[lane % 2] = pair.mul0[lane % 2] ^ word;
      pair.v1[lane % 2] = pair.mul1[lane % 2] ^ std::rotl(word, 32);
    }
  }

  // One pair at a time, so that its state stays in registers.
  void add_packets(const char* bytes, std::size_t size) {
    for (std::size_t half = 0; half < 2; ++half) {
      LanePair pair = pairs_[half];
      for (std::size_t at = 16 * half; at < size; at += packet_size) {
        pair.update(load<std::uint64_t>(bytes + at), load<std::uint64_t>(bytes + at + 8));
      }
      pairs_[half] = pair;
    }
  }

  void add_remainder(const char* bytes, std::size_t size) {
    const auto rotated = [size](std::uint64_t half) -> std::uint64_t {
      return std::rotl(static_cast<std::uint32_t>(half), static_cast<int>(size));
    };
    for (LanePair& pair : pairs_) {
      for (std::size_t lane = 0; lane < 2; ++lane) {
        pair.v0[lane] += std::uint64_t{0x100000001} * size;
        pair.v1[lane] = rotated(pair.v1[lane] >> 32U) << 32U | rotated(pair.v1[lane]);
      }
    }
    char packet[packet_size] = {};
    const std::size_t aligned = size / 4 * 4;
    std::memcpy(packet, bytes, aligned);
    if (size >= 16) {
      std::memcpy(packet + 28, bytes + size - 4, 4);
    } else if (aligned != size) {
      packet[16] = bytes[aligned];
      packet[17] = bytes[(aligned + size) / 2];
      packet[18] = bytes[size - 1];
    }
    add_packets(packet, packet_size);
  }

  std::uint64_t finish() {
    auto& [low, high] = pairs_;
    for (int round = 0; round < 4; ++round) {
      const std::uint64_t first = std::rotl(low.v0[0], 32);
      const std::uint64_t second = std::rotl(low.v0[1], 32);
      low.update(std::rotl(high.v0[0], 32), std::rotl(high.v0[1], 32));
      high.update(first, second);
    }
    return low.v0[0] + low.v1[0] + low.mul0[0] + low.mul1[0];
  }

 private:
  LanePair pairs_[2] = {
      {{}, {}, {0xdbe6d5d5fe4cce2f, 0xa4093822299f31d0}, {0x3bd39e10cb0ef593, 0xc0acf169b5f18a8c}},
      {{}, {}, {0x13198a2e03707344, 0x243f6a8885a308d3}, {0xbe5466cf34e90c6c, 0x452821e638d01377}}};
};

}  // namespace

std::uint32_t crc32c(std::string_view bytes) {
  if (bytes.size() < 32 * fold_degree) {
    return ~update_crc(~std::uint32_t{0}, bytes);
  }
  const std::size_t whole = bytes.size() / 8 * 8;
  return ~update_crc(folded_crc(bytes.substr(0, whole)), bytes.substr(whole));
}

HashKey sha256(std::string_view bytes) {
  std::string padded(bytes);
  padded.push_back('\x80');
  padded.append((120 - padded.size() % 64) % 64, '\0');
  append(padded, __builtin_bswap64(std::uint64_t{bytes.size()} * 8));
  std::array<std::uint32_t, 8> state = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                        0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
  for (std::size_t at = 0; at < padded.size(); at += 64) {
    sha_compress(state, padded.data() + at);
  }
  HashKey digest{};
  char* end = digest.data();
  for (const std::uint32_t word : state) {
    end = store(end, __builtin_bswap32(word));
  }
  return digest;
}

std::uint64_t highway_hash(const HashKey& key, std::initializer_list<std::string_view> parts) {
  HighwayState state(key);
  char packet[HighwayState::packet_size];
  std::size_t filled = 0;
  for (std::string_view part : parts) {
    if (filled > 0) {
      const std::size_t taken = part.copy(packet + filled, sizeof packet - filled);
      part.remove_prefix(taken);
      filled += taken;
      if (filled < sizeof packet) {
        continue;
      }
      state.add_packets(packet, sizeof packet);
    }
    const std::size_t whole = part.size() / sizeof packet * sizeof packet;
    if (whole > 0) {
      state.add_packets(&part.front(), whole);
    }
    filled = part.copy(packet, sizeof packet, whole);
  }
  if (filled > 0) {
    state.add_remainder(packet, filled);
  }
  return state.finish();
}

HighwayHasher::HighwayHasher(const HashKey& key)
    : state_(std::bit_cast<decltype(state_)>(HighwayState(key))) {}

void HighwayHasher::add(std::string_view bytes) {
  rest_.append(bytes);
  const std::size_t whole = rest_.size() - rest_.size() % HighwayState::packet_size;
  auto state = std::bit_cast<HighwayState>(state_);
  state.add_packets(rest_.data(), whole);
  state_ = std::bit_cast<decltype(state_)>(state);
  rest_.erase(0, whole);
}

std::uint64_t HighwayHasher::finish() const {
  auto state = std::bit_cast<HighwayState>(state_);
  if (!rest_.empty()) {
    state.add_remainder(rest_.data(), rest_.size());
  }
  return state.finish();
}

std::string metadata_checksum(std::string_view owner, std::string_view metadata) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (std::uint64_t hash = highway_hash(sha256(owner), {metadata}); text.size() < 16;
       hash >>= 8U) {
    text.push_back(digits[hash >> 4U & 0xFU]);
    text.push_back(digits[hash & 0xFU]);
  }
  return text;
}

}  // namespace rubus::archive
