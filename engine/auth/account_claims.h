// The claims of an account JWT. Reading validates everything that the token alone decides, except
// signatures and the destinations of mappings.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/auth/user_claims.h"
#include "engine/base/sorted.h"

namespace rubus {

// Per account, of imports, exports and mappings each. Their validation compares all pairs.
constexpr std::size_t account_entries_max = 1024;

struct Revocations {
  // Whether the subject's tokens are revoked up to the time when this one was issued.
  bool covers(const StandardClaims& claims) const;

  SortedMap<std::string, std::int64_t> issued_until;  // by public key, or "*"
};

struct SigningScope {
  UserRights rights;  // its permissions may contain templates
  std::string json;   // to detect a change
};

struct ExportClaim {
  bool is_service = false;
  std::string subject;
  bool requires_token = false;
  std::uint32_t account_token_position = 0;
  Revocations revocations;
};

struct AccountClaims : StandardClaims {
  // Lists every import, authorized or not, and every export as public: see ExportClaim.
  AccountOptions options;
  std::vector<ExportClaim> exports;
  // The activation token of each import in `options`, at the same index.
  std::vector<std::optional<StandardClaims>> stream_activations;
  std::vector<std::optional<StandardClaims>> service_activations;
  SortedMap<std::string, std::shared_ptr<const SigningScope>> signing_keys;  // null: not scoped
  Revocations revocations;
  std::optional<Permissions> default_permissions;
  bool disallows_bearer = false;
};

// Appends the signature checks of the activation tokens to `checks`.
std::optional<AccountClaims> read_account_claims(const Jwt& jwt, std::vector<Job>& checks,
                                                 std::string& error);

}  // namespace rubus
