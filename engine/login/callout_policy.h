// Which logins go to the auth callout service, and which of its responses are trusted.
#pragma once

#include <optional>
#include <string>

#include "engine/auth/callout_claims.h"
#include "engine/auth/jwt_user.h"
#include "engine/login/callouts.h"

namespace rubus {

// Without an operator. `admitted` is the configured user that the client proved to be, if any.
bool needs_callout(const Authorization& authorization, ConnectionType type,
                   const Credentials& given, const User* admitted);

// The service of a configuration or an account, with `issuer` and `account` filled in.
std::optional<CalloutOptions> configured_callout(const Authorization& authorization);
std::optional<CalloutOptions> account_callout(const AccountClaims* account);

// The user that a response grants. `callout_account` is null without an operator.
std::optional<UserClaims> read_callout_user(const StepContext& step, const CalloutOutcome& outcome,
                                            const CalloutOptions& service,
                                            const AccountClaims* callout_account,
                                            std::string& error);

// Names the user for monitoring, and lifts the limits that the service left out.
void adapt_callout_user(JwtUser& granted, const std::string& given_name);
// After a reload, without an operator. No value: the user stays.
std::optional<LoginEnd> recheck_callout_user(const JwtUser& granted, const Options& options);

// Adds a denial of callout requests, so that users of the service's account cannot forge them.
std::optional<Permissions> guard_callout_subject(std::optional<Permissions> permissions,
                                                 std::string_view account,
                                                 const std::optional<CalloutOptions>& service);

// The same for a user with a JWT. Unless it is one of the service's own users, it can also neither
// read the requests, which contain other clients' credentials, nor answer them.
std::optional<Permissions> guard_callout_traffic(std::optional<Permissions> permissions,
                                                 const JwtUser& user,
                                                 const std::optional<CalloutOptions>& service);

}  // namespace rubus
