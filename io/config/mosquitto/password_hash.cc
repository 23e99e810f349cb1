#include "io/config/mosquitto/password_hash.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <sodium.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "engine/auth/nkey.h"
#include "engine/base/text_number.h"

namespace rubus::io::mosquitto {

namespace {

constexpr std::size_t sha512_bytes = 64;

struct SaltedHash {
  int iterations = 0;  // 0: one plain SHA-512
  std::string salt;
  std::string digest;
};

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

// Takes "NAME123" and the separator. 0 if the text differs or the number exceeds `most`.
std::uint64_t take_cost(std::string_view& text, std::string_view name, char separator,
                        std::uint64_t most) {
  const std::string_view part = take_until(text, separator);
  const std::uint64_t cost =
      part.starts_with(name) ? parse_unsigned(part.substr(name.size())).value_or(0) : 0;
  return cost <= most ? cost : 0;
}

std::optional<SaltedHash> parse_salted_hash(std::string_view hash) {
  const bool is_iterated = hash.starts_with("$7$");
  if (!is_iterated && !hash.starts_with("$6$")) {
    return std::nullopt;
  }
  hash.remove_prefix(3);
  SaltedHash parsed;
  parsed.iterations = is_iterated ? static_cast<int>(take_cost(hash, {}, '$', 10'000'000)) : 0;
  parsed.salt = decode_base64(take_until(hash, '$')).value_or("");
  parsed.digest = decode_base64(hash).value_or("");
  if ((is_iterated && parsed.iterations == 0) || parsed.salt.empty() ||
      parsed.digest.size() != sha512_bytes) {
    return std::nullopt;
  }
  return parsed;
}

bool is_usable_argon2id(std::string_view hash) {
  constexpr std::string_view prefix = "$argon2id$v=19$";
  if (!hash.starts_with(prefix)) {
    return false;
  }
  hash.remove_prefix(prefix.size());
  return take_cost(hash, "m=", ',', 65'536) != 0 && take_cost(hash, "t=", ',', 64) != 0 &&
         take_cost(hash, "p=", '$', 64) != 0 && !take_until(hash, '$').empty() && !hash.empty();
}

bool matches_argon2id(std::string_view password, const std::string& hash) {
  static std::mutex one_at_a_time;  // each check takes up to 64 MiB
  const std::lock_guard<std::mutex> lock(one_at_a_time);
  return sodium_init() >= 0 &&
         crypto_pwhash_argon2id_str_verify(hash.c_str(), password.data(), password.size()) == 0;
}

}  // namespace

bool is_usable_hash(std::string_view hash) {
  return is_usable_argon2id(hash) || parse_salted_hash(hash).has_value();
}

bool matches_hash(std::string_view password, std::string_view hash) {
  if (is_usable_argon2id(hash)) {
    return matches_argon2id(password, std::string(hash));
  }
  const std::optional<SaltedHash> parsed = parse_salted_hash(hash);
  if (!parsed.has_value()) {
    return false;
  }
  std::array<unsigned char, sha512_bytes> digest{};
  int result = 0;
  if (parsed->iterations == 0) {
    const std::string salted = std::string(password) + parsed->salt;
    result =
        EVP_Digest(salted.data(), salted.size(), digest.data(), nullptr, EVP_sha512(), nullptr);
  } else {
    result = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                               reinterpret_cast<const unsigned char*>(parsed->salt.data()),
                               static_cast<int>(parsed->salt.size()), parsed->iterations,
                               EVP_sha512(), static_cast<int>(digest.size()), digest.data());
  }
  return result == 1 && CRYPTO_memcmp(digest.data(), parsed->digest.data(), digest.size()) == 0;
}

}  // namespace rubus::io::mosquitto
