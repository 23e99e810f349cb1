#include "io/client/user_key.h"

#include <openssl/evp.h>

#include <array>
#include <boost/algorithm/string/trim.hpp>
#include <memory>

#include "engine/base/ensure.h"
#include "io/config/language/config_world.h"
#include "io/process/server_identity.h"

namespace rubus::io {

namespace {

using boost::algorithm::trim_copy;

constexpr std::string_view jwt_begin = "-----BEGIN NATS USER JWT-----";
constexpr std::string_view seed_begin = "-----BEGIN USER NKEY SEED-----";

// What stands between this line and the next that begins with "-----".
std::string part_behind(std::string_view text, std::string_view heading) {
  const std::size_t at = text.find(heading);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = text.substr(at + heading.size());
  return trim_copy(std::string(rest.substr(0, rest.find("-----"))));
}

}  // namespace

std::optional<std::string> UserKey::read(const std::string& path) {
  const FileReading file = read_text_file(path, 1U << 20U);
  return file.error ? file.error : parse(file.text);
}

std::optional<std::string> UserKey::parse(const std::string& text) {
  jwt_ = part_behind(text, jwt_begin);
  const bool has_heading = text.find(seed_begin) != std::string::npos;
  const std::string seed_text = has_heading ? part_behind(text, seed_begin) : trim_copy(text);
  const std::optional<PublicKey> seed = decode_user_seed(seed_text);
  if (!seed) {
    return "contains neither a user seed (\"SU...\") nor credentials";
  }
  seed_ = *seed;
  public_key_ = encode_nkey(NkeyKind::user, public_key_of(EVP_PKEY_ED25519, seed_));
  return std::nullopt;
}

std::string UserKey::sign(std::string_view nonce) const {
  ensure(is_given(), "there is a key");
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed_.data(), seed_.size()),
      &EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  std::array<std::uint8_t, 64> signature{};
  std::size_t size = signature.size();
  const bool is_signed =
      key != nullptr && context != nullptr &&
      EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
      EVP_DigestSign(context.get(), signature.data(), &size,
                     reinterpret_cast<const unsigned char*>(nonce.data()), nonce.size()) == 1;
  ensure(is_signed, "ed25519 signs anything");
  return encode_base64_url(signature);
}

}  // namespace rubus::io
