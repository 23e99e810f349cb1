#include "io/jwt/verified_jwt.h"

#include <sodium.h>
#include <algorithm>

#include "engine/accounts/subject_mapping.h"
#include "engine/text/quoted.h"

namespace rubus::io {

bool verify_ed25519(const Job& job) {
  const auto bytes = [](const std::string& text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  };
  static const bool is_ready = sodium_init() >= 0;
  return is_ready && job.hash.size() == crypto_sign_PUBLICKEYBYTES &&
         job.signature.size() == crypto_sign_BYTES &&
         crypto_sign_verify_detached(bytes(job.signature), bytes(job.secret), job.secret.size(),
                                     bytes(job.hash)) == 0;
}

std::optional<Jwt> verify_jwt(std::string_view token, std::string& error) {
  std::optional<Jwt> jwt = decode_jwt(token, error);
  if (jwt && !verify_ed25519(jwt->signature_check)) {
    error = "claim failed V" + std::to_string(jwt->version) + " signature verification";
    return std::nullopt;
  }
  return jwt;
}

std::optional<AccountClaims> verify_account_jwt(std::string_view token,
                                                const OperatorOptions& operators,
                                                std::string& error) {
  const std::optional<Jwt> jwt = verify_jwt(token, error);
  if (!jwt) {
    return std::nullopt;
  }
  if (std::ranges::count(operators.trusted_keys, jwt->claims.issuer) == 0) {
    error = "the issuer " + jwt->claims.issuer + " is not a trusted operator key";
    error +=
        operators.strict_keys.empty() ? "" : "; the operator requires issuer to be a signing key";
    return std::nullopt;
  }
  std::vector<Job> activations;
  std::optional<AccountClaims> account = read_account_claims(*jwt, activations, error);
  if (!account) {
    return std::nullopt;
  }
  if (!std::ranges::all_of(activations, verify_ed25519)) {
    error = "an import contains an invalid activation token";
    return std::nullopt;
  }
  for (const MappingOptions& mapping : account->options.mappings) {
    if (mapping.destinations.empty() || !is_valid_mapping(mapping, error)) {
      error.insert(0, "invalid mapping " + in_quotes(mapping.source) + ": ");
      return std::nullopt;
    }
  }
  return account;
}

}  // namespace rubus::io
