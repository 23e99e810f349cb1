// Field lists for operator mode; see fields.h.
#pragma once

#include "engine/seam/fields.h"

namespace rubus {

template <>
inline constexpr unsigned enum_values<ResolverKind> = 5;

template <class V, Of<OperatorOptions> S>
void fields(V& visit, S& value) {
  auto& [trusted_keys, strict_keys, jwts, pinned_accounts, default_sentinel, resolver,
         lookup_timeout, refresh_interval] = value;
  visit("trusted_keys", trusted_keys);
  visit("strict_keys", strict_keys);
  visit("jwts", jwts);
  visit("pinned_accounts", pinned_accounts);
  visit("default_sentinel", default_sentinel);
  visit("resolver", resolver);
  visit("lookup_timeout", lookup_timeout);
  visit("refresh_interval", refresh_interval);
}

template <class V, Of<JetstreamTier> S>
void fields(V& visit, S& value) {
  auto& [replicas, limits] = value;
  visit("replicas", replicas);
  visit("limits", limits);
}

template <class V, Of<ResolvedAccount> S>
void fields(V& visit, S& value) {
  auto& [key, jwt] = value;
  visit("key", key);
  visit("jwt", jwt);
}

template <class V, Of<AccountsResolved> S>
void fields(V& visit, S& value) {
  auto& [accounts] = value;
  visit("accounts", accounts);
}

template <class V, Of<JwtFacts> S>
void fields(V& visit, S& value) {
  auto& [jwt, issuer, user_name, account_name, tags, expires] = value;
  visit("jwt", jwt);
  visit("issuer", issuer);
  visit("user_name", user_name);
  visit("account_name", account_name);
  visit("tags", tags);
  visit("expires", expires);
}

}  // namespace rubus
