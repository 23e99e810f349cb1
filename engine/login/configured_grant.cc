#include "engine/login/configured_grant.h"

#include <algorithm>
#include <utility>

#include "engine/auth/permissions.h"
#include "engine/login/callout_policy.h"

namespace rubus {

namespace {

constexpr LoginEnd violation{"Authorization Violation"};
// Without an error, after which some clients would not reconnect.
constexpr LoginEnd new_login_needed{{}, CloseReason::client_closed};

std::string shared_secret(const Authorization& authorization) {
  return authorization.token + "\n" + authorization.username + "\n" + authorization.password;
}

User with_guarded_permissions(User user, const Authorization& authorization) {
  user.permissions =
      guard_callout_subject(user.permissions, user.account, configured_callout(authorization));
  return user;
}

bool is_same_user(const User* first, const User* second) {
  return first == nullptr || second == nullptr
             ? first == second
             : first->name == second->name && first->nkey == second->nkey;
}

}  // namespace

ConfiguredGrant::ConfiguredGrant(const Authorization& authorization, const User* user,
                                 const Credentials& given, std::shared_ptr<const TlsFacts> tls)
    : secret_(user == nullptr ? shared_secret(authorization) : user->password),
      given_{given.token, given.username, given.password, given.nkey, {}, {}},
      tls_(std::move(tls)) {
  if (user != nullptr) {
    user_ = with_guarded_permissions(*user, authorization);
  }
}

std::uint64_t ConfiguredGrant::credential_bytes() const {
  return given_.token.size() + given_.username.size() + given_.password.size() + given_.nkey.size();
}

GrantReview ConfiguredGrant::review(const Options& rules, ConnectionType type) {
  const Authorization& now = rules.authorization;
  if (needs_callout(now, type, user_.has_value() ? Credentials() : given_, user())) {
    return {violation};
  }
  if (!user_.has_value()) {
    const bool is_unchanged = now.users.empty() && shared_secret(now) == secret_;
    return is_unchanged || !now.is_required() || is_admitted_anonymously(rules, given_)
               ? GrantReview()
               : review_secret(rules, shared_secret(now));
  }
  const auto fresh = std::ranges::find_if(
      now.users, [this](const User& each) { return is_same_user(&each, user()); });
  if (fresh == now.users.end() || fresh->account != user_->account) {
    return {new_login_needed};
  }
  if (!allows_type(*fresh, ConnectionType::standard)) {
    return {violation};
  }
  GrantReview result =
      fresh->password == secret_ ? GrantReview() : review_secret(rules, fresh->password);
  if (User guarded = with_guarded_permissions(*fresh, now);
      !result.end.has_value() && !same_permissions(guarded.permissions, user_->permissions)) {
    if (is_checking_) {
      return {new_login_needed};  // a revoked password must not gain rights
    }
    user_ = std::move(guarded);
    result.has_new_permissions = true;
  }
  return result;
}

// Another text can stand for the same password, as a hash with a new salt does.
GrantReview ConfiguredGrant::review_secret(const Options& rules, std::string secret) {
  secret_ = std::move(secret);
  LoginDecision decision = decide_login(rules, given_, tls_.get(), {});
  is_checking_ = decision.verdict == LoginVerdict::needs_job;
  if (decision.verdict == LoginVerdict::rejected || decision.is_refused ||
      (is_checking_ && decision.job.secret.empty())) {
    return {violation};
  }
  if (!is_same_user(decision.user, user())) {
    return {new_login_needed};
  }
  checked_hash_ = decision.job.hash;
  return is_checking_ ? GrantReview{.check = std::move(decision.job)} : GrantReview();
}

// A later reload may have replaced the hash.
bool ConfiguredGrant::on_checked(std::string_view hash, bool is_accepted) {
  is_checking_ = is_checking_ && hash != checked_hash_;
  return is_accepted || hash != checked_hash_;
}

}  // namespace rubus
