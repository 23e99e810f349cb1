// The directives operator and trusted_keys, and the rules for a configuration in operator mode.
#include <algorithm>

#include "engine/auth/nkey.h"
#include "engine/peer/leaf_rules.h"
#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"
#include "io/jwt/verified_jwt.h"
#include "io/version.h"

namespace rubus::io {

namespace {

bool is_account_key(const std::string& text) {
  return decode_nkey(NkeyKind::account, text).has_value();
}

void trust_operator(ConfigReading& reading, const Jwt& jwt, std::string& error) {
  OperatorOptions& operators = reading.config.engine.authorization.operators;
  const ClaimObject nats(jwt.nats, error);
  nats.require(jwt.type == "operator" && jwt.claims.issuer.starts_with('O'), "not operator claim");
  std::vector<std::string> keys = nats.texts("signing_keys");
  if (nats.boolean("strict_signing_key_usage")) {
    nats.require(!keys.empty(), "strict_signing_key_usage requires a signing key");
    operators.strict_keys.insert(operators.strict_keys.end(), keys.begin(), keys.end());
  } else {
    keys.push_back(jwt.claims.subject);
  }
  for (const std::string& key : keys) {
    nats.require(decode_nkey(NkeyKind::operator_key, key).has_value(), "invalid operator key", key);
    operators.trusted_keys.push_back(key);
  }
  if (const std::string system = nats.text("system_account"); !system.empty()) {
    reading.operators.system_accounts.push_back(system);
  }
  reading.operators.account_server_url = nats.text("account_server_url");
  const std::string version = nats.text("assert_server_version");
  if (!version.empty() && (!is_version_at_least(version, version) ||
                           !is_version_at_least(claimed_nats_version, version))) {
    reading.config.start_errors.push_back({"operator " + jwt.claims.subject +
                                           " expected server version " + go_quote(version) +
                                           ", but this server implements " + claimed_nats_version});
  }
}

// A JWT, in place or in a file.
void read_operator_jwt(ConfigReading& reading, const Field& field, const std::string& written) {
  FileReading file{written, std::nullopt};
  if (!written.starts_with("eyJ")) {
    file = field.source.read_file
               ? field.source.read_file(written)
               : FileReading{{}, "open " + written + ": no such file or directory"};
  }
  std::string error = file.error.value_or("");
  const std::string token(find_jwt(file.text));
  if (const std::optional<Jwt> jwt = file.error ? std::nullopt : verify_jwt(token, error)) {
    trust_operator(reading, *jwt, error);
    if (jwt->claims.expires != WallTime()) {
      field.remark("has a JWT with an expiry, which Rubus does not enforce");
    }
    reading.config.engine.authorization.operators.jwts.push_back(token);
  }
  if (!error.empty()) {
    field.error("error parsing operator JWT: " + error);
  }
}

std::string sentinel_error(const std::string& token) {
  std::string error;
  const std::optional<Jwt> jwt = verify_jwt(token, error);
  const std::optional<UserClaims> user = jwt ? read_user_claims(*jwt, error) : std::nullopt;
  if (!user) {
    return "default sentinel JWT not valid";
  }
  const bool may_be_scoped = !user->issuer_account.empty() && user->rights.is_empty;
  return user->rights.is_bearer || may_be_scoped ? "" : "default sentinel must be a bearer token";
}

void check_operator_mode(ConfigReading& reading) {
  ServerConfig& config = reading.config;
  const Options& options = config.engine;
  const Authorization& authorization = options.authorization;
  const OperatorOptions& operators = authorization.operators;
  const auto refuse_if = [&config](bool is_wrong, const std::string& error) {
    if (is_wrong) {
      config.start_errors.push_back({error});
    }
  };
  const std::string sentinel =
      operators.default_sentinel.empty() ? "" : sentinel_error(operators.default_sentinel);
  refuse_if(!sentinel.empty(), sentinel);
  refuse_if(operators.resolver == ResolverKind::none,
            "operators require an account resolver to be configured");
  refuse_if(!options.accounts.empty(), "operators do not allow Accounts to be configured directly");
  refuse_if(authorization.callout.has_value(),
            "operators do not allow authorization callouts to be configured directly");
  refuse_if(!authorization.users.empty(), "operators do not allow users to be configured directly");
  refuse_if(reading.operators.has_trusted_keys && !operators.jwts.empty(),
            "conflicting options for 'TrustedKeys' and 'TrustedOperators'");
  const std::vector<std::string>& named = reading.operators.system_accounts;
  refuse_if(!named.empty() && std::ranges::count(named, options.system_account) == 0,
            "system_account in config and operator JWT must be identical");
  const bool has_system = reading.system_account_named || !named.empty();
  refuse_if(!has_system && (operators.resolver == ResolverKind::full ||
                            operators.resolver == ResolverKind::cache),
            "using nats based account resolver - the system account needs to be specified in "
            "configuration or the operator jwt");
  refuse_if(has_system && (!is_account_key(options.system_account) ||
                           (operators.resolver == ResolverKind::memory &&
                            !config.resolver.preloads.contains(options.system_account))),
            "error resolving system account: account missing");
  refuse_if(operators.resolver == ResolverKind::url && !config.resolver.preloads.empty(),
            "resolver preloads only available for writeable resolver types MEM/DIR/CACHE_DIR");
  for (const std::string& key : operators.pinned_accounts) {
    refuse_if(!is_account_key(key),
              "pinned account key " + go_quote(key) + " is not a valid public account nkey");
  }
  refuse_if(
      !std::ranges::all_of(options.leaf.remotes, is_account_key, &LeafRemote::account),
      "operator mode requires account nkeys in remotes: set `account` to an account's public key");
  refuse_if(!options.leaf.account.empty() && !is_account_key(options.leaf.account),
            "operator mode and non account nkeys are incompatible");
  refuse_if(options.leaf.users.size() > 1 ||
                !std::ranges::all_of(options.leaf.users, is_account_key, &LeafUser::account),
            "operator mode does not allow specifying users in leafnode config, except one with an "
            "account key");
}

}  // namespace

void read_operator(ConfigReading& reading, const Field& field) {
  if (field.value.kind == ConfigKind::text) {
    return read_operator_jwt(reading, field, field.value.text);
  }
  if (field.value.kind != ConfigKind::array) {
    return field.error("error parsing operators: unsupported type " +
                       std::string(go_type_name(field.value.kind)));
  }
  if (field.value.items.empty()) {
    field.error("error parsing operators: the list is empty");
  }
  for (const ConfigValue& item : field.value.items) {
    if (item.kind != ConfigKind::text) {
      return field.error(
          "error parsing operators: unsupported type *conf.token where string is expected");
    }
    read_operator_jwt(reading, field, item.text);
  }
}

void read_trusted_keys(ConfigReading& reading, const Field& field) {
  for (const std::string& key : field.strings("trusted").value_or(std::vector<std::string>())) {
    if (!decode_nkey(NkeyKind::operator_key, key)) {
      field.error("trust key " + go_quote(key) + " required to be a valid public operator nkey");
    }
    reading.config.engine.authorization.operators.trusted_keys.push_back(key);
    reading.operators.has_trusted_keys = true;
  }
}

void settle_operator_mode(ConfigReading& reading, ConfigReport& report) {
  Options& options = reading.config.engine;
  OperatorOptions& operators = options.authorization.operators;
  const OperatorReading& read = reading.operators;
  if (!operators.is_enabled()) {
    for (const auto& [place, key] : read.dependents) {
      report.remark(place, key, "has no effect without operator mode");
    }
    operators = {};
    reading.config.resolver = {};
    return;
  }
  for (const ConfigPlace& place : read.invalid_preloads) {
    report.error(place, "invalid account JWT");
  }
  if (operators.resolver == ResolverKind::none && operators.jwts.size() == 1) {
    set_resolver_url(reading.config, read.account_server_url + "/accounts");
  }
  if (!reading.system_account_named && !read.system_accounts.empty()) {
    options.system_account = read.system_accounts.front();
  }
  check_operator_mode(reading);
  if (!operators.pinned_accounts.empty()) {
    operators.pinned_accounts.push_back(options.system_account);
  }
}

}  // namespace rubus::io
