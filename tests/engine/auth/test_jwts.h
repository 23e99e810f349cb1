// Unsigned JWTs. The engine leaves signatures to the shell, so a test decides the verdicts.
#pragma once

#include <string>
#include <string_view>

#include "engine/auth/nkey.h"

namespace rubus::test {

inline std::string test_key(NkeyKind kind, int number) {
  return encode_nkey(kind, PublicKey{static_cast<std::uint8_t>(number)});
}

inline std::string blank_signature() {
  return encode_base64_url(std::array<std::uint8_t, 2 * nkey_bytes>());
}

// In `json`, @O1, @A2 and @U3 stand for public keys, and ' for a double quote.
inline std::string unsigned_jwt(std::string_view json) {
  std::string payload;
  for (std::size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '@' && at + 2 < json.size()) {
      const NkeyKind other = json[at + 1] == 'O' ? NkeyKind::operator_key : NkeyKind::user;
      payload += test_key(json[at + 1] == 'A' ? NkeyKind::account : other, json[at + 2] - '0');
      at += 2;
    } else {
      payload += json[at] == '\'' ? '"' : json[at];
    }
  }
  const auto encode = [](std::string_view text) {
    return encode_base64_url({reinterpret_cast<const std::uint8_t*>(text.data()), text.size()});
  };
  return encode(R"({"typ":"JWT","alg":"ed25519-nkey"})") + "." + encode(payload) + "." +
         blank_signature();
}

}  // namespace rubus::test
