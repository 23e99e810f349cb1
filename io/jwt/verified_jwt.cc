#include "io/jwt/verified_jwt.h"

#include <openssl/evp.h>
#include <algorithm>
#include <memory>

#include "engine/accounts/subject_mapping.h"
#include "engine/text/quoted.h"

namespace rubus::io {

bool verify_ed25519(const Job& job) {
  const auto bytes = [](const std::string& text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  };
  if (job.hash.size() != 32 || job.signature.size() != 64) {
    return false;
  }
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, bytes(job.hash), job.hash.size()),
      &EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  return key != nullptr && context != nullptr &&
         EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
         EVP_DigestVerify(context.get(), bytes(job.signature), job.signature.size(),
                          bytes(job.secret), job.secret.size()) == 1;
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
      error = "invalid mapping " + in_quotes(mapping.source) + ": " + error;
      return std::nullopt;
    }
  }
  return account;
}

}  // namespace rubus::io
