// The password hashes of mosquitto_passwd. Salts and digests are in base64.
//
//   $6$SALT$DIGEST              SHA-512 of the password and the salt (up to Mosquitto 1.6)
//   $7$ITERATIONS$SALT$DIGEST   PBKDF2 with HMAC-SHA-512
//   $argon2id$v=19$m=KIB,...    Argon2id in the PHC format
#pragma once

#include <string_view>

namespace rubus::io::mosquitto {

// False also for more than 10 million iterations, or an Argon2id hash that needs over 64 MiB.
bool is_usable_hash(std::string_view hash);
// Slow: only for job threads.
bool matches_hash(std::string_view password, std::string_view hash);

}  // namespace rubus::io::mosquitto
