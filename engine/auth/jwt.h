// The envelope of a NATS JWT, version 1 or 2: header, standard claims and signature.
//
// Decoding verifies nothing. A token is authentic only after the shell has accepted its
// `signature_check`. Every reader takes an empty `error` and sets it when it returns no value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/output.h"

namespace rubus {

constexpr std::size_t jwt_bytes_max = std::size_t{1} << 20U;

struct StandardClaims {
  std::string issuer;  // a well-formed public key
  std::string subject;
  std::string name;
  std::string audience;
  std::string issuer_account;  // set if `issuer` is a signing key
  std::vector<std::string> tags;
  std::int64_t issued_at = 0;  // seconds since 1970
  WallTime expires;            // 0: never
  WallTime not_before;

  const std::string& account() const { return issuer_account.empty() ? issuer : issuer_account; }
  bool is_valid_at(WallTime now) const {
    return now >= not_before && (expires == WallTime() || now < expires);
  }
};

struct Jwt {
  StandardClaims claims;
  std::string type;  // "operator", "account", "user", "activation", …
  std::int64_t version = 2;
  std::string nats;  // the JSON object with the claims of this type; may be empty
  Job signature_check;
};

std::optional<Jwt> decode_jwt(std::string_view token, std::string& error);

WallTime time_of_claim(std::int64_t unix_seconds);

// The claims of a token that decode_jwt() accepted, as JSON.
std::string jwt_payload(std::string_view token);

// The first JWT in a credentials or .jwt file; empty if there is none.
std::string_view find_jwt(std::string_view file);

}  // namespace rubus
