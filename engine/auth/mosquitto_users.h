// The users of a listener that has Mosquitto's access settings. See ADR 91.
//
// The entries of the password file become users of that listener alone. Every client that is
// admitted without a password logs in as one more user, the guest.
#pragma once

#include <string_view>

#include "engine/seam/input.h"
#include "engine/seam/options.h"

namespace rubus {

// No entry of a password file has a colon in its name.
inline constexpr std::string_view mosquitto_guest = "mqtt:guest";

// True for the shape of "$6$", "$7$" and "$argon2id$" hashes, even if they are damaged.
bool looks_like_mosquitto_hash(std::string_view secret);

bool is_in_password_file(const MosquittoAccess& access, std::string_view name);
// Changes the server's users into those of the listener.
void add_mosquitto_users(const MosquittoAccess& access, Authorization& authorization);
// Empty if the listener takes no name from certificates, or this one has none.
std::string_view certificate_user_name(const MosquittoAccess& access, const TlsFacts* tls);
// The name that `user` lines and %u refer to. `claimed` is the user name in CONNECT.
std::string_view acl_user_name(const MosquittoAccess& access, const User& user,
                               std::string_view claimed, const TlsFacts* tls);

}  // namespace rubus
