// ConfiguredGrant: the credentials with which the configuration admitted a connection, and as whom.
// The connection keeps its login through a reload only if the new rules accept them. See ADR 52.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/jwt_user.h"
#include "engine/auth/login.h"

namespace rubus {

// With `end`, the other fields are not set.
struct GrantReview {
  std::optional<LoginEnd> end = std::nullopt;
  std::optional<Job> check = std::nullopt;  // the login ends unless this job accepts it
  bool has_new_permissions = false;
};

class ConfiguredGrant {
 public:
  // Of a client without credentials, admitted without a user.
  ConfiguredGrant() = default;
  // `user` is null for the token, the single user or credentials that were ignored.
  ConfiguredGrant(const Authorization& authorization, const User* user, const Credentials& given,
                  std::shared_ptr<const TlsFacts> tls);

  const User* user() const { return user_.has_value() ? &*user_ : nullptr; }
  std::uint64_t credential_bytes() const;
  GrantReview review(const Options& rules, ConnectionType type);
  // For the result of a review's job. False: the login must end.
  bool on_checked(std::string_view hash, bool is_accepted);

 private:
  GrantReview review_secret(const Options& rules, std::string secret);

  std::optional<User> user_;
  std::string secret_;        // the configured text that `given_` was last compared with
  std::string checked_hash_;  // the hash in `secret_`, if a review has asked for its check
  bool is_checking_ = false;
  Credentials given_;
  std::shared_ptr<const TlsFacts> tls_;
};

}  // namespace rubus
