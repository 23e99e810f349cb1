#include "io/process/server_secrets.h"

#include <sodium.h>

#include "engine/base/ensure.h"

namespace rubus::io {

namespace {

constexpr std::string_view xkey_version = "xkv1";
constexpr std::size_t xkey_box_offset = xkey_version.size() + crypto_box_NONCEBYTES;

const unsigned char* sodium_input(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* sodium_output(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

std::string jwt_segment(const std::string& text) {
  return encode_base64_url({sodium_input(text), text.size()});
}

}  // namespace

ServerSecrets::ServerSecrets() {
  const bool is_ready = sodium_init() >= 0 &&
                        crypto_sign_keypair(signing_public_.data(), signing_secret_.data()) == 0 &&
                        crypto_box_keypair(curve_public_.data(), curve_secret_.data()) == 0;
  ensure(is_ready, "libsodium generates keys");
}

ServerSecrets::~ServerSecrets() {
  sodium_memzero(signing_secret_.data(), signing_secret_.size());
  sodium_memzero(curve_secret_.data(), curve_secret_.size());
}

std::string ServerSecrets::sign_jwt(std::string_view claims) const {
  const std::string token =
      jwt_segment(R"({"typ":"JWT","alg":"ed25519-nkey"})") + "." + jwt_segment(std::string(claims));
  std::array<std::uint8_t, crypto_sign_BYTES> signature{};
  crypto_sign_detached(signature.data(), nullptr, sodium_input(token), token.size(),
                       signing_secret_.data());
  return token + "." + encode_base64_url(signature);
}

std::optional<std::string> ServerSecrets::seal(const std::string& plain,
                                               const std::string& peer) const {
  std::string sealed(xkey_version);
  sealed.resize(xkey_box_offset + crypto_box_MACBYTES + plain.size());
  unsigned char* const nonce = sodium_output(sealed) + xkey_version.size();
  randombytes_buf(nonce, crypto_box_NONCEBYTES);
  if (peer.size() != nkey_bytes ||
      crypto_box_easy(sodium_output(sealed) + xkey_box_offset, sodium_input(plain), plain.size(),
                      nonce, sodium_input(peer), curve_secret_.data()) != 0) {
    return std::nullopt;
  }
  return sealed;
}

std::optional<std::string> ServerSecrets::open(const std::string& sealed,
                                               const std::string& peer) const {
  if (!sealed.starts_with(xkey_version) || sealed.size() < xkey_box_offset + crypto_box_MACBYTES ||
      peer.size() != nkey_bytes) {
    return std::nullopt;
  }
  std::string plain(sealed.size() - xkey_box_offset - crypto_box_MACBYTES, '\0');
  if (crypto_box_open_easy(sodium_output(plain), sodium_input(sealed) + xkey_box_offset,
                           sealed.size() - xkey_box_offset,
                           sodium_input(sealed) + xkey_version.size(), sodium_input(peer),
                           curve_secret_.data()) != 0) {
    return std::nullopt;
  }
  return plain;
}

std::string ServerSecrets::random_user_key() {
  PublicKey key{};
  randombytes_buf(key.data(), key.size());
  return encode_nkey(NkeyKind::user, key);
}

}  // namespace rubus::io
