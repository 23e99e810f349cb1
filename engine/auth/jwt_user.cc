#include "engine/auth/jwt_user.h"

#include <algorithm>

#include "engine/auth/permission_template.h"

namespace rubus {

namespace {

// When the longest window that is open now closes; 0 if none is open.
WallTime end_of_connect_window(const UserRights& rights, const TimeZone& zone, WallTime now) {
  constexpr std::int64_t day = 86'400;
  const std::int64_t utc = now.nanoseconds / seconds(1).nanoseconds;
  const std::int64_t local = zone.to_local(utc);
  std::int64_t longest = 0;
  for (const ConnectWindow& window : rights.windows) {
    const std::int64_t length = (window.end - window.start + day) % day;
    const std::int64_t elapsed = (local % day - window.start + 2 * day) % day;
    longest = std::max(longest, length - elapsed);
  }
  if (longest == 0) {
    return {};
  }
  const std::int64_t daylight_shift = zone.to_local(utc + longest) - (local + longest);
  return WallTime() + seconds(utc + std::max<std::int64_t>(longest - daylight_shift, 1));
}

// No value: the key may not sign the account's users. Null: it has no scope.
std::optional<std::shared_ptr<const SigningScope>> find_signer(const AccountClaims& account,
                                                               const std::string& key,
                                                               const OperatorOptions& operators) {
  if (key == account.subject && std::ranges::count(operators.strict_keys, account.issuer) == 0) {
    return std::shared_ptr<const SigningScope>();
  }
  const auto found = account.signing_keys.find(key);
  return found == account.signing_keys.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

bool is_account_permitted(const OperatorOptions& operators, std::string_view account) {
  return operators.pinned_accounts.empty() ||
         std::ranges::count(operators.pinned_accounts, account) > 0;
}

std::optional<JwtUser> apply_user_rights(const StandardClaims& claims, const UserRights& rights,
                                         const ConnectAttempt& attempt, std::string& error) {
  const unsigned types = rights.connection_types.value_or(0xFF);
  const auto has_client = [&attempt](const NetworkRange& range) {
    return range.contains(attempt.remote);
  };
  const WallTime window_end = end_of_connect_window(rights, attempt.zone, attempt.now);
  if (!claims.is_valid_at(attempt.now)) {
    error = "User JWT no longer valid: it has expired or is not yet valid";
  } else if (rights.requires_proxy) {
    error = "proxy connection required";
  } else if ((types & (1U << static_cast<unsigned>(attempt.type))) == 0) {
    error = "Connection type not allowed";
  } else if (!rights.sources.empty() && std::ranges::none_of(rights.sources, has_client)) {
    error = "Bad src Ip";
  } else if (!rights.windows.empty() && window_end == WallTime()) {
    error = "Outside connect times";
  }
  if (!error.empty()) {
    return std::nullopt;
  }
  JwtUser granted;
  granted.claims = claims;
  granted.user.nkey = claims.subject;
  granted.user.account = claims.account();
  granted.user.permissions = rights.permissions;
  granted.subscriptions_max = rights.subscriptions_max;
  granted.payload_max = rights.payload_max;
  const auto [earlier, later] = std::minmax(claims.expires, window_end);
  granted.expires = earlier == WallTime() ? later : earlier;
  granted.is_bearer = rights.is_bearer;
  return granted;
}

std::string time_zone_of(const UserClaims& claims, const AccountClaims& account,
                         const OperatorOptions& operators) {
  const auto signer = find_signer(account, claims.issuer, operators);
  if (!signer.has_value()) {
    return {};
  }
  return *signer == nullptr ? claims.rights.zone : (*signer)->rights.zone;
}

std::optional<JwtUser> authorize_jwt_user(const UserClaims& claims, const AccountClaims& account,
                                          const OperatorOptions& operators,
                                          const ConnectAttempt& attempt, std::string& error) {
  const auto signer = find_signer(account, claims.issuer, operators);
  const std::shared_ptr<const SigningScope> scope = signer.value_or(nullptr);
  const UserRights& rights = scope == nullptr ? claims.rights : scope->rights;
  if (!signer.has_value() || claims.account() != account.subject) {
    error = "User JWT issuer is not known";
  } else if (scope != nullptr && !claims.rights.is_empty) {
    error = "User JWT is not valid: scoped users require no permissions or limits set";
  } else if (!account.is_valid_at(attempt.now)) {
    error = "Account JWT has expired or is not yet valid";
  } else if (rights.is_bearer && account.disallows_bearer) {
    error = "Account does not allow bearer tokens";
  } else if (account.revocations.covers(claims)) {
    error = "User authentication revoked";
  }
  std::optional<JwtUser> granted =
      error.empty() ? apply_user_rights(claims, rights, attempt, error) : std::nullopt;
  if (!granted.has_value()) {
    return std::nullopt;
  }
  granted->scope = scope;
  std::optional<Permissions>& permissions = granted->user.permissions;
  if (!permissions.has_value()) {
    permissions = account.default_permissions;
    granted->has_default_permissions = true;
  } else if (scope != nullptr &&
             !expand_permission_templates(*permissions, claims, account, error)) {
    error = "User JWT generated invalid permissions: " + error;
    return std::nullopt;
  }
  return granted;
}

std::optional<LoginEnd> recheck_jwt_user(const JwtUser& user, const AccountClaims* account,
                                         const OperatorOptions& operators, WallTime now) {
  if (account == nullptr || !account->is_valid_at(now)) {
    return LoginEnd{"Account Authentication Expired", CloseReason::authentication_expired};
  }
  if ((user.is_bearer && account->disallows_bearer) ||
      !is_account_permitted(operators, account->subject)) {
    return LoginEnd{"Authorization Violation"};
  }
  if (account->revocations.covers(user.claims)) {
    return LoginEnd{"User Authentication Revoked", CloseReason::credentials_revoked};
  }
  const auto signer = find_signer(*account, user.claims.issuer, operators);
  if (!signer.has_value() || (*signer == nullptr) != (user.scope == nullptr) ||
      (user.scope != nullptr && user.scope->json != (*signer)->json)) {
    return LoginEnd();
  }
  return std::nullopt;
}

}  // namespace rubus
