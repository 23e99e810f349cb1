// OperatorOptions: the keys that may sign accounts, and how the server finds account JWTs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/time.h"

namespace rubus {

enum class ResolverKind : std::uint8_t { none, memory, full, cache, url };

struct OperatorOptions {
  std::vector<std::string> trusted_keys;     // empty: the server is not in operator mode
  std::vector<std::string> strict_keys;      // their accounts must sign users with signing keys
  std::vector<std::string> jwts;             // of the operators, for /varz
  std::vector<std::string> pinned_accounts;  // empty: users of every account may log in
  std::string default_sentinel;              // the user JWT of clients that present none
  ResolverKind resolver = ResolverKind::none;
  Duration lookup_timeout = milliseconds(1900);
  Duration refresh_interval;  // `interval` of a full resolver, `ttl` of a cache; 0: never

  bool is_enabled() const { return !trusted_keys.empty(); }
};

}  // namespace rubus
