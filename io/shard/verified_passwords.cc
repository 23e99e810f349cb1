#include "io/shard/verified_passwords.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <string>

#include "engine/base/ensure.h"

namespace rubus::io {

namespace {

constexpr Duration verified_for = seconds(600);
constexpr std::size_t verified_max = 4096;

}  // namespace

std::optional<VerifiedPasswords::Digest> VerifiedPasswords::digest_of(const Job& job) {
  if (job.kind != JobKind::bcrypt_check && job.kind != JobKind::mosquitto_hash_check) {
    return std::nullopt;
  }
  constexpr int key_bytes = sizeof(Digest);
  if (!key_.has_value()) {
    ensure(RAND_bytes(key_.emplace().data(), key_bytes) == 1, "OpenSSL has random bytes");
  }
  std::string text = std::to_string(job.hash.size()) + " " + job.hash + job.secret;
  Digest digest{};
  const bool is_done = HMAC(EVP_sha256(), key_->data(), key_bytes,
                            reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                            digest.data(), nullptr) != nullptr;
  OPENSSL_cleanse(text.data(), text.size());
  return is_done ? std::optional(digest) : std::nullopt;
}

void VerifiedPasswords::forget_old(Instant now) {
  while (!by_age_.empty() &&
         (by_age_.size() > verified_max || by_age_.front().first + verified_for <= now)) {
    digests_.erase(by_age_.front().second);
    by_age_.pop_front();
  }
}

bool VerifiedPasswords::contains(const Job& job, Instant now) {
  const std::lock_guard<std::mutex> lock(mutex_);
  forget_old(now);
  const std::optional<Digest> digest = digests_.empty() ? std::nullopt : digest_of(job);
  return digest.has_value() && digests_.contains(*digest);
}

void VerifiedPasswords::add(const Job& job, Instant now) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (const std::optional<Digest> digest = digest_of(job);
      digest.has_value() && digests_.insert(*digest).second) {
    by_age_.emplace_back(now, *digest);
  }
  forget_old(now);
}

}  // namespace rubus::io
