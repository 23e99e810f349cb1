// The claims of a user JWT. The template of a scoped signing key has the same rights.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/auth/claim_object.h"
#include "engine/auth/jwt.h"
#include "engine/auth/network_range.h"
#include "engine/seam/options.h"

namespace rubus {

// Seconds since local midnight. A window that ends before it starts spans midnight.
struct ConnectWindow {
  std::int64_t start = 0;
  std::int64_t end = 0;
};

struct UserRights {
  std::optional<Permissions> permissions;
  std::int64_t subscriptions_max = 0;  // negative: unlimited
  std::int64_t payload_max = 0;
  std::vector<NetworkRange> sources;             // empty: any
  std::vector<ConnectWindow> windows;            // empty: always
  std::string zone;                              // of the windows; empty: UTC
  std::optional<std::uint8_t> connection_types;  // bit set of ConnectionType; none: all
  bool is_bearer = false;
  bool requires_proxy = false;
  bool is_empty = true;  // as a scoped signing key requires of its users
};

struct UserClaims : StandardClaims {
  UserRights rights;
};

std::optional<UserClaims> read_user_claims(const Jwt& jwt, std::string& error);

// `absent_limit` is the value of `subs` and `payload` if they are left out.
UserRights read_user_rights(const ClaimObject& object, std::int64_t absent_limit);

// From `pub`, `sub` and `resp`; none if they restrict nothing. Subjects are not validated.
std::optional<Permissions> read_claim_permissions(const ClaimObject& object);
void validate_claim_permissions(const ClaimObject& object,
                                const std::optional<Permissions>& permissions);
bool is_valid_permission(std::string_view entry, bool may_name_queue);

}  // namespace rubus
