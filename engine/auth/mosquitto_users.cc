#include "engine/auth/mosquitto_users.h"

#include <algorithm>
#include <utility>

namespace rubus {

bool looks_like_mosquitto_hash(std::string_view secret) {
  constexpr std::size_t size_min = 32;  // a plain password may begin in the same way
  return secret.starts_with("$argon2id$v=") ||
         (secret.size() >= size_min && std::ranges::count(secret, '$') >= 3 &&
          (secret.starts_with("$6$") || secret.starts_with("$7$")));
}

bool is_in_password_file(const MosquittoAccess& access, std::string_view name) {
  return std::ranges::binary_search(access.passwords, name, {}, [](const PasswordEntry& entry) {
    return std::string_view(entry.user);
  });
}

void add_mosquitto_users(const MosquittoAccess& access, Authorization& authorization) {
  const bool uses_certificates = access.certificate_name != CertificateName::none;
  const bool admits_guests = access.allows_anonymous || uses_certificates;
  // A locked guest keeps the list from being empty, which would admit everyone.
  constexpr std::uint8_t locked = 1U << static_cast<unsigned>(ConnectionType::in_process);
  std::vector<User> users;
  users.push_back({std::string(mosquitto_guest),
                   {},
                   {},
                   access.account,
                   std::nullopt,
                   admits_guests ? std::uint8_t{0} : locked});
  if (!uses_certificates) {
    for (const PasswordEntry& entry : access.passwords) {
      users.push_back({entry.user, entry.hash, {}, access.account, std::nullopt, 0});
    }
    users.insert(users.end(), authorization.users.begin(), authorization.users.end());
  }
  authorization.users = std::move(users);
  authorization.no_auth_user = admits_guests ? mosquitto_guest : std::string_view();
  authorization.admits_anonymous = false;
  authorization.ignores_unknown_credentials = admits_guests && !access.has_password_file;
}

std::string_view certificate_user_name(const MosquittoAccess& access, const TlsFacts* tls) {
  if (tls == nullptr || access.certificate_name == CertificateName::none) {
    return {};
  }
  return access.certificate_name == CertificateName::subject ? tls->subject : tls->common_name;
}

// Without a password file Mosquitto believes the name that a client claims.
std::string_view acl_user_name(const MosquittoAccess& access, const User& user,
                               std::string_view claimed, const TlsFacts* tls) {
  if (user.name != mosquitto_guest) {
    return user.name;
  }
  if (access.certificate_name != CertificateName::none) {
    return certificate_user_name(access, tls);
  }
  return access.has_password_file ? std::string_view() : claimed;
}

}  // namespace rubus
