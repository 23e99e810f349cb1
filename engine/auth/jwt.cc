#include "engine/auth/jwt.h"

#include <algorithm>

#include "engine/auth/claim_object.h"
#include "engine/auth/nkey.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

void read_jwt_claims(const ClaimObject& payload, Jwt& jwt) {
  jwt.nats = payload.raw("nats");
  const ClaimObject nats = payload.object("nats");
  const bool is_version_1 = !payload.text("type").empty();
  const ClaimObject& typed = is_version_1 ? payload : nats;
  jwt.type = typed.text("type");
  jwt.version = is_version_1 ? 1 : nats.integer("version", jwt.type.empty() ? 2 : 0);
  payload.require(is_version_1 || jwt.version == 2, "unsupported JWT version");
  StandardClaims& claims = jwt.claims;
  claims.issuer = payload.text("iss");
  claims.subject = payload.text("sub");
  claims.name = payload.text("name");
  claims.audience = payload.text("aud");
  claims.issuer_account = typed.text("issuer_account");
  claims.tags = typed.texts("tags");
  claims.issued_at = payload.integer("iat");
  claims.expires = time_of_claim(payload.integer("exp"));
  claims.not_before = time_of_claim(payload.integer("nbf"));
  payload.require(claims.issuer_account.empty() ||
                      decode_nkey(NkeyKind::account, claims.issuer_account).has_value(),
                  "issuer_account is not an account public key");
}

std::string issuer_key_bytes(std::string_view issuer) {
  for (const NkeyKind kind : {NkeyKind::account, NkeyKind::operator_key, NkeyKind::server}) {
    if (const std::optional<PublicKey> key = decode_nkey(kind, issuer)) {
      return {key->begin(), key->end()};
    }
  }
  return {};
}

std::string_view encoded_payload(std::string_view token) {
  const std::size_t begin = token.find('.') + 1;
  return token.substr(begin, token.rfind('.') - begin);
}

}  // namespace

WallTime time_of_claim(std::int64_t unix_seconds) {
  constexpr std::int64_t latest = 9'000'000'000;  // nanoseconds overflow in the year 2262
  return WallTime() + seconds(std::clamp<std::int64_t>(unix_seconds, 0, latest));
}

std::optional<Jwt> decode_jwt(std::string_view token, std::string& error) {
  if (token.size() > jwt_bytes_max) {
    error = "the JWT is larger than 1 MiB";
    return std::nullopt;
  }
  if (std::ranges::count(token, '.') != 2) {
    error = "expected 3 chunks";
    return std::nullopt;
  }
  const std::size_t last_dot = token.rfind('.');
  const std::optional<std::string> header_json =
      decode_base64_url(token.substr(0, token.find('.')));
  const std::optional<std::string> payload_json = decode_base64_url(encoded_payload(token));
  std::optional<std::string> signature = decode_base64_url(token.substr(last_dot + 1));
  if (!header_json.has_value() || !payload_json.has_value() || !signature.has_value()) {
    error = "illegal base64 data";
    return std::nullopt;
  }
  const ClaimObject header(*header_json, error);
  const std::string algorithm = header.text("alg");
  header.require(equals_ignoring_case(header.text("typ"), "jwt"), "the token type is not JWT");
  header.require(
      equals_ignoring_case(algorithm, "ed25519-nkey") || equals_ignoring_case(algorithm, "ed25519"),
      "unexpected algorithm", algorithm);
  Jwt jwt;
  read_jwt_claims(ClaimObject(*payload_json, error), jwt);
  Job& check = jwt.signature_check;
  check.kind = JobKind::ed25519_verify;
  check.secret = jwt.version == 1 ? encoded_payload(token) : token.substr(0, last_dot);
  check.hash = issuer_key_bytes(jwt.claims.issuer);
  check.signature = *std::move(signature);
  header.require(!check.hash.empty(), "the issuer is not a public key");
  header.require(check.signature.size() == 2 * nkey_bytes, "the signature has the wrong length");
  return error.empty() ? std::optional(std::move(jwt)) : std::nullopt;
}

std::string jwt_payload(std::string_view token) {
  return decode_base64_url(encoded_payload(token)).value_or("");
}

std::string_view find_jwt(std::string_view file) {
  file.remove_prefix(std::min(file.find("eyJ"), file.size()));
  return file.substr(0, file.find_first_of(" \t\r\n"));
}

}  // namespace rubus
