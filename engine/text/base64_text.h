// Bytes as text, in digits of a fixed number of bits each.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rubus {

inline constexpr std::string_view base64_standard_alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

// `bytes`: of chars or of unsigned bytes. The spare bits of the last digit are 0.
template <class Bytes>
std::string encode_digits(const Bytes& bytes, std::string_view alphabet, unsigned bits) {
  std::string text;
  text.reserve((bytes.size() * 8 + bits - 1) / bits + 2);
  std::uint32_t pending = 0;
  unsigned pending_bits = 0;
  for (const auto byte : bytes) {
    pending = (pending << 8U) | static_cast<std::uint8_t>(byte);
    pending_bits += 8;
    while (pending_bits >= bits) {
      pending_bits -= bits;
      text.push_back(alphabet[(pending >> pending_bits) & ((1U << bits) - 1)]);
    }
    pending &= (1U << pending_bits) - 1;
  }
  if (pending_bits > 0) {
    text.push_back(alphabet[(pending << (bits - pending_bits)) & ((1U << bits) - 1)]);
  }
  return text;
}

// The standard alphabet, padded: how JSON carries the bytes of messages. `quote` surrounds it.
inline std::string base64_text(std::string_view bytes, std::string_view quote = {}) {
  std::string text((bytes.size() + 2) / 3 * 4 + 2 * quote.size(), '=');
  char* out = text.data() + quote.copy(text.data(), quote.size());
  const auto* in = reinterpret_cast<const unsigned char*>(bytes.data());
  const char* const digits = base64_standard_alphabet.data();
  for (std::size_t left = bytes.size() / 3; left > 0; --left, in += 3, out += 4) {
    const unsigned group = unsigned{in[0]} << 16U | unsigned{in[1]} << 8U | in[2];
    out[0] = digits[group >> 18U];
    out[1] = digits[group >> 12U & 63U];
    out[2] = digits[group >> 6U & 63U];
    out[3] = digits[group & 63U];
  }
  encode_digits(bytes.substr(bytes.size() / 3 * 3), base64_standard_alphabet, 6).copy(out, 3);
  quote.copy(text.data() + text.size() - quote.size(), quote.size());
  return text;
}

}  // namespace rubus
