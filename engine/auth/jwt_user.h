// JwtUser: what an authentic user JWT grants to one connection, and when that grant ends.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/account_claims.h"
#include "engine/schedule/time_zone.h"
#include "engine/seam/shard_snapshot.h"

namespace rubus {

struct ConnectAttempt {
  ConnectionType type = ConnectionType::standard;
  Address remote;
  WallTime now;
  TimeZone zone = {};  // the one that the user's rights name
};

struct JwtUser {
  StandardClaims claims;
  User user;  // its key, account and permissions
  std::int64_t subscriptions_max = -1;
  std::int64_t payload_max = -1;
  WallTime expires;  // of the JWT or its connect window; 0: never
  std::shared_ptr<const SigningScope> scope;
  bool is_bearer = false;  // otherwise the client must also sign the nonce
  bool has_default_permissions = false;
};

// Why an established connection is closed.
struct LoginEnd {
  std::string_view error;  // static text for the client; empty: it is told nothing
  CloseReason reason = CloseReason::authentication_failure;
};

// Applies `rights` without an account JWT: validity, connection type, source and connect times.
std::optional<JwtUser> apply_user_rights(const StandardClaims& claims, const UserRights& rights,
                                         const ConnectAttempt& attempt, std::string& error);

// The time zone that authorize_jwt_user() needs. Empty if the account does not trust the issuer.
std::string time_zone_of(const UserClaims& claims, const AccountClaims& account,
                         const OperatorOptions& operators);

// Also applies the account's signing keys, scopes, revocations and default permissions.
std::optional<JwtUser> authorize_jwt_user(const UserClaims& claims, const AccountClaims& account,
                                          const OperatorOptions& operators,
                                          const ConnectAttempt& attempt, std::string& error);

bool is_account_permitted(const OperatorOptions& operators, std::string_view account);

// After a change of the account, which is null if it was deleted. No value: the user stays.
std::optional<LoginEnd> recheck_jwt_user(const JwtUser& user, const AccountClaims* account,
                                         const OperatorOptions& operators, WallTime now);

}  // namespace rubus
