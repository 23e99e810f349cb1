// ServerSecrets: the private keys behind the server's ID and xkey. They are drawn at start, stay in
// the shell, and appear in no recording. Safe to use from any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/nkey.h"

namespace rubus::io {

class ServerSecrets {
 public:
  ServerSecrets();
  ~ServerSecrets();
  ServerSecrets(const ServerSecrets&) = delete;
  ServerSecrets& operator=(const ServerSecrets&) = delete;

  std::string server_id() const { return encode_nkey(NkeyKind::server, signing_public_); }
  std::string xkey() const { return encode_nkey(NkeyKind::curve, curve_public_); }

  std::string sign_jwt(std::string_view claims) const;
  // The xkey format: "xkv1", a nonce and a NaCl box. `peer` is a public key of 32 bytes.
  std::optional<std::string> seal(const std::string& plain, const std::string& peer) const;
  std::optional<std::string> open(const std::string& sealed, const std::string& peer) const;
  // An unpredictable user nkey that has no private key.
  static std::string random_user_key();

 private:
  PublicKey signing_public_{};
  std::array<std::uint8_t, 2 * nkey_bytes> signing_secret_{};
  PublicKey curve_public_{};
  PublicKey curve_secret_{};
};

}  // namespace rubus::io
