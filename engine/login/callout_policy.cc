#include "engine/login/callout_policy.h"

#include <algorithm>

#include "engine/text/quoted.h"

namespace rubus {

namespace {

bool is_configured_account(const Options& options, std::string_view name) {
  return !name.empty() && (name == global_account_name || name == options.system_account ||
                           std::ranges::find(options.accounts, name, &AccountOptions::name) !=
                               options.accounts.end());
}

bool is_callout_signer(const StandardClaims& response, const CalloutOptions& service,
                       const AccountClaims* account) {
  if (account == nullptr) {
    return response.issuer == service.issuer;
  }
  return (response.issuer_account.empty() || response.issuer_account == account->subject) &&
         (response.issuer == account->subject || account->signing_keys.contains(response.issuer));
}

std::string callout_placement_error(const Options& options, const UserClaims& user,
                                    const CalloutOptions& service) {
  if (options.authorization.operators.is_enabled()) {
    const bool is_allowed =
        user.account() == service.account ||
        std::ranges::any_of(service.allowed_accounts, [&user](const std::string& allowed) {
          return allowed == "*" || allowed == user.account();
        });
    return is_allowed ? "" : "account " + user.account() + " is not in allowed_accounts";
  }
  if (!user.issuer_account.empty()) {
    return "issuer_account requires operator mode";
  }
  if (user.issuer != service.issuer) {
    return "the user JWT is not signed by the configured issuer";
  }
  return is_configured_account(options, user.audience)
             ? ""
             : "account " + in_quotes(user.audience) + " does not exist";
}

}  // namespace

bool needs_callout(const Authorization& authorization, ConnectionType type,
                   const Credentials& given, const User* admitted) {
  const std::optional<CalloutOptions>& callout = authorization.callout;
  if (!callout.has_value()) {
    return false;
  }
  // A name counts only where the configuration checks it; a token does not.
  std::string_view name;
  if (admitted != nullptr) {
    name = admitted->nkey.empty() ? admitted->name : admitted->nkey;
  } else if (!authorization.users.empty()) {
    name = given.nkey.empty() ? given.username : given.nkey;
  } else if (authorization.token.empty() && given.username == authorization.username) {
    name = given.username;
  }
  if (!name.empty() && std::ranges::count(callout->auth_users, name) > 0) {
    return false;
  }
  return type == ConnectionType::leafnode || type == ConnectionType::leafnode_websocket ||
         admitted == nullptr || admitted->account.empty() || callout->allowed_accounts.empty() ||
         std::ranges::count(callout->allowed_accounts, admitted->account) > 0;
}

std::optional<CalloutOptions> configured_callout(const Authorization& authorization) {
  std::optional<CalloutOptions> service = authorization.callout;
  if (service.has_value() && service->account.empty()) {
    service->account = global_account_name;
  }
  return service;
}

std::optional<CalloutOptions> account_callout(const AccountClaims* account) {
  std::optional<CalloutOptions> service;
  if (account != nullptr && account->options.callout.has_value()) {
    CalloutOptions& own = service.emplace(*account->options.callout);
    own.issuer = own.account = account->subject;
  }
  return service;
}

std::optional<UserClaims> read_callout_user(const StepContext& step, const CalloutOutcome& outcome,
                                            const CalloutOptions& service,
                                            const AccountClaims* callout_account,
                                            std::string& error) {
  const std::optional<CalloutResponse> response = decode_callout_response(outcome.token, error);
  if (!response.has_value()) {
    return std::nullopt;
  }
  const StandardClaims& envelope = response->envelope.claims;
  std::optional<UserClaims> user;
  if (envelope.subject != outcome.user_key ||
      envelope.audience != step.options->identity.server_id) {
    error = "the response is for another request or server";
  } else if (!envelope.is_valid_at(step.wall)) {
    error = "the response has expired or is not yet valid";
  } else if (!outcome.was_encrypted && !is_callout_signer(envelope, service, callout_account)) {
    error = "the response is signed by an unknown key";  // otherwise the xkey authenticates it
  } else if (!response->user.has_value()) {
    error = "the service refused: " + in_quotes(response->refusal.substr(0, 512));
  } else {
    user = read_user_claims(*response->user, error);
  }
  if (user.has_value()) {
    error = user->subject == outcome.user_key
                ? callout_placement_error(*step.options, *user, service)
                : "the user JWT is for another request";
  }
  return error.empty() ? user : std::nullopt;
}

void adapt_callout_user(JwtUser& granted, const std::string& given_name) {
  granted.user.name = granted.claims.name.empty() ? given_name : granted.claims.name;
  if (!granted.user.name.empty()) {
    granted.user.nkey.clear();
  }
  // nats-server ignores both for these users, so services commonly send 0.
  for (std::int64_t* const limit : {&granted.subscriptions_max, &granted.payload_max}) {
    *limit = *limit == 0 ? -1 : *limit;
  }
}

std::optional<LoginEnd> recheck_callout_user(const JwtUser& granted, const Options& options) {
  const std::optional<CalloutOptions>& service = options.authorization.callout;
  if (service.has_value() && service->issuer == granted.claims.issuer &&
      is_configured_account(options, granted.user.account)) {
    return std::nullopt;
  }
  return LoginEnd{"Authorization Violation"};
}

std::optional<Permissions> guard_callout_subject(std::optional<Permissions> permissions,
                                                 std::string_view account,
                                                 const std::optional<CalloutOptions>& service) {
  if (!service.has_value() ||
      service->account != (account.empty() ? global_account_name : account)) {
    return permissions;
  }
  Permissions guarded = std::move(permissions).value_or(Permissions());
  if (std::ranges::count(guarded.publish_deny, callout_subject) == 0) {
    guarded.publish_deny.emplace_back(callout_subject);
  }
  return guarded;
}

std::optional<Permissions> guard_callout_traffic(std::optional<Permissions> permissions,
                                                 const JwtUser& user,
                                                 const std::optional<CalloutOptions>& service) {
  const std::string_view account = user.user.account;
  if (!service.has_value() ||
      service->account != (account.empty() ? global_account_name : account) ||
      std::ranges::count(service->auth_users, user.claims.subject) > 0) {
    return guard_callout_subject(std::move(permissions), account, service);
  }
  Permissions guarded = std::move(permissions).value_or(Permissions());
  for (std::vector<std::string>* const denied : {&guarded.publish_deny, &guarded.subscribe_deny}) {
    for (const std::string_view subject : {callout_subject, std::string_view("$SYS._INBOX.>")}) {
      if (std::ranges::count(*denied, subject) == 0) {
        denied->emplace_back(subject);
      }
    }
  }
  return guarded;
}

}  // namespace rubus
