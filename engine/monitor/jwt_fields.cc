#include "engine/monitor/jwt_fields.h"

#include "engine/resolver/account_directory.h"

namespace rubus {

namespace {

const AccountClaims* find_account_claims(const Accounts& accounts, std::string_view key) {
  return accounts.directory == nullptr ? nullptr : accounts.directory->find(key);
}

void write_revocations(JsonWriter& json, std::string_view name, const Revocations& revocations) {
  if (revocations.issued_until.empty()) {
    return;
  }
  json.begin_object(name);
  for (const auto& [key, time] : revocations.issued_until) {
    if (!key.empty()) {
      json.text(key, go_time_text(time_of_claim(time)));
    }
  }
  json.end_object();
}

}  // namespace

std::string_view account_name_tag(const Accounts& accounts, std::string_view key) {
  const AccountClaims* const claims = find_account_claims(accounts, key);
  return claims == nullptr || claims->name.empty() ? key : claims->name;
}

bool is_account_expired(const Accounts& accounts, std::string_view key) {
  return accounts.directory != nullptr && !key.starts_with('$') &&
         !accounts.directory->is_valid(key);
}

void write_export_claim(JsonWriter& json, const Accounts& accounts, std::string_view key,
                        bool is_service, std::string_view subject) {
  const AccountClaims* const claims = find_account_claims(accounts, key);
  if (claims == nullptr) {
    return;
  }
  for (const ExportClaim& claim : claims->exports) {
    if (claim.is_service == is_service && claim.subject == subject) {
      json.truth_if_set("token_req", claim.requires_token);
      write_revocations(json, "revoked_activations", claim.revocations);
    }
  }
}

void write_account_jwt(JsonWriter& json, const Accounts& accounts, std::string_view key) {
  json.text("name_tag", account_name_tag(accounts, key));
  const AccountClaims* const claims = find_account_claims(accounts, key);
  if (claims == nullptr) {
    return;
  }
  json.text("jwt", accounts.directory->jwt_of(key));
  json.text("issuer_key", claims->issuer);
  json.texts_if_any("tags", claims->tags);
  json.literal("decoded_jwt", jwt_payload(accounts.directory->jwt_of(key)));
  write_revocations(json, "revoked_user", claims->revocations);
}

void write_user_jwt(JsonWriter& json, const ConnectionRecord& connection,
                    std::string_view account) {
  const JwtFacts none;
  const JwtFacts& facts = connection.jwt == nullptr ? none : *connection.jwt;
  json.text_if_set("jwt", facts.jwt);
  json.text_if_set("issuer_key", facts.issuer);
  json.text_if_set("name_tag", facts.account_name.empty() ? account : facts.account_name);
  json.texts_if_any("tags", facts.tags);
}

void write_trusted_operators(JsonWriter& json, const OperatorOptions& operators) {
  if (operators.jwts.empty()) {
    return;
  }
  json.texts("trusted_operators_jwt", operators.jwts);
  json.begin_array("trusted_operators_claim");
  for (const std::string& jwt : operators.jwts) {
    json.literal({}, jwt_payload(jwt));
  }
  json.end_array();
}

}  // namespace rubus
