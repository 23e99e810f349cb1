// Signature checks of JWTs, with libsodium. Safe to call from any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/account_claims.h"

namespace rubus::io {

bool verify_ed25519(const Job& job);

// The token is signed by the issuer that it names. The caller decides whether to trust that issuer.
std::optional<Jwt> verify_jwt(std::string_view token, std::string& error);

// The account is valid and signed by a trusted key, and its activation tokens are authentic.
// It may have expired.
std::optional<AccountClaims> verify_account_jwt(std::string_view token,
                                                const OperatorOptions& operators,
                                                std::string& error);

}  // namespace rubus::io
