// UserKey: who a client is to a server that trusts keys: an nkey, or what an operator has signed.
//
// From a file with a seed ("SU..."), or from a credentials file, which holds a JWT and a seed. The
// seed never leaves the process: the server gets a signature of its nonce.
// Source: NATS client protocol, authentication by nkey and by JWT.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/nkey.h"

namespace rubus::io {

class UserKey {
 public:
  // What is wrong with the file, or nothing.
  std::optional<std::string> read(const std::string& path);
  std::optional<std::string> parse(const std::string& text);

  bool is_given() const { return !public_key_.empty(); }
  const std::string& jwt() const { return jwt_; }                // empty: an nkey alone
  const std::string& public_key() const { return public_key_; }  // "U..."
  std::string sign(std::string_view nonce) const;                // base64 of the url alphabet

 private:
  PublicKey seed_{};
  std::string public_key_;
  std::string jwt_;
};

}  // namespace rubus::io
