#include "engine/auth/login.h"

#include <algorithm>

#include "engine/auth/distinguished_name.h"
#include "engine/auth/mosquitto_users.h"
#include "engine/auth/nkey.h"

namespace rubus {

namespace {

// "$2a$11$…" and its relatives.
bool looks_like_bcrypt(std::string_view secret) {
  return secret.size() > 6 && secret[0] == '$' && secret[1] == '2' &&
         std::string_view("abxy").find(secret[2]) != std::string_view::npos && secret[3] == '$' &&
         secret[6] == '$';
}

// Takes the same time wherever the texts differ; only the length may show.
bool equals_in_constant_time(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) {
    return false;
  }
  unsigned difference = 0;
  for (std::size_t at = 0; at < a.size(); ++at) {
    difference |= static_cast<unsigned>(static_cast<unsigned char>(a[at]) ^
                                        static_cast<unsigned char>(b[at]));
  }
  return difference == 0;
}

LoginDecision check_nkey(const User& user, const Credentials& given, std::string_view nonce) {
  LoginDecision decision;
  decision.user = &user;
  const std::optional<PublicKey> key = decode_user_nkey(given.nkey);
  const std::optional<std::string> signature = decode_signature(given.signature);
  if (!key.has_value() || !signature.has_value()) {
    return decision;
  }
  decision.verdict = LoginVerdict::needs_job;
  decision.job.kind = JobKind::ed25519_verify;
  decision.job.secret.assign(nonce);
  decision.job.hash.assign(reinterpret_cast<const char*>(key->data()), key->size());
  decision.job.signature = *signature;
  return decision;
}

const User* find_by_name(const Authorization& authorization, std::string_view name) {
  for (const User& user : authorization.users) {
    if (user.nkey.empty() && user.name == name) {
      return &user;
    }
  }
  return nullptr;
}

const User* find_by_nkey(const Authorization& authorization, std::string_view nkey) {
  for (const User& user : authorization.users) {
    if (!user.nkey.empty() && user.nkey == nkey) {
      return &user;
    }
  }
  return nullptr;
}

// verify_and_map: e-mail names first, then DNS names and URIs, then the subject.
const User* find_by_certificate(const Authorization& authorization, const TlsFacts* tls) {
  if (tls == nullptr) {
    return nullptr;
  }
  for (const std::vector<std::string>* names : {&tls->emails, &tls->dns_names}) {
    for (const std::string& name : *names) {
      if (const User* user = find_by_name(authorization, name); user != nullptr) {
        return user;
      }
    }
  }
  if (const User* user = find_by_name(authorization, tls->subject); user != nullptr) {
    return user;
  }
  for (const std::vector<std::string>& attributes : user_name_candidates(tls->subject)) {
    const auto found = std::ranges::find_if(authorization.users, [&](const User& user) {
      return user.nkey.empty() && name_attributes(user.name) == attributes;
    });
    if (found != authorization.users.end()) {
      return &*found;
    }
  }
  return nullptr;
}

// "$2a$11$" of the first bcrypt hash that is configured; empty: there is none.
std::string_view bcrypt_settings(const Authorization& authorization) {
  constexpr std::size_t settings_size = 7;
  for (const User& user : authorization.users) {
    if (looks_like_bcrypt(user.password)) {
      return std::string_view(user.password).substr(0, settings_size);
    }
  }
  const std::string_view single = authorization.password;
  return authorization.users.empty() && looks_like_bcrypt(single) ? single.substr(0, settings_size)
                                                                  : std::string_view();
}

// A refusal that takes as long as a bcrypt check where there are any, so that nobody learns from
// its haste whether a name is known.
LoginDecision refuse_as_slowly(const Authorization& authorization) {
  const auto hashed =
      std::ranges::find_if(authorization.users, looks_like_mosquitto_hash, &User::password);
  LoginDecision decision;
  if (hashed != authorization.users.end()) {
    decision = compare_secret(hashed->password, "refused", nullptr);
    decision.is_refused = true;
    return decision;
  }
  const std::string_view settings = bcrypt_settings(authorization);
  if (settings.empty()) {
    return decision;
  }
  constexpr std::size_t salt_and_digest = 53;
  decision.verdict = LoginVerdict::needs_job;
  decision.is_refused = true;
  decision.job.kind = JobKind::bcrypt_check;
  decision.job.secret = "refused";
  decision.job.hash.assign(settings).append(salt_and_digest, '.');
  return decision;
}

bool is_empty(const Credentials& given) {
  return given.token.empty() && given.username.empty() && given.password.empty() &&
         given.nkey.empty();
}

bool counts_as_anonymous(const Authorization& authorization, const Credentials& given) {
  return is_empty(given) || (authorization.ignores_unknown_credentials &&
                             find_by_name(authorization, given.username) == nullptr &&
                             find_by_nkey(authorization, given.nkey) == nullptr);
}

}  // namespace

LoginDecision compare_secret(std::string_view configured, std::string_view given,
                             const User* user) {
  LoginDecision decision;
  decision.user = user;
  if (const bool is_bcrypt = looks_like_bcrypt(configured);
      is_bcrypt || looks_like_mosquitto_hash(configured)) {
    decision.verdict = LoginVerdict::needs_job;
    decision.job.kind = is_bcrypt ? JobKind::bcrypt_check : JobKind::mosquitto_hash_check;
    decision.job.secret.assign(given);
    decision.job.hash.assign(configured);
  } else if (equals_in_constant_time(configured, given)) {
    decision.verdict = LoginVerdict::accepted;
  }
  return decision;
}

bool allows_type(const User& user, ConnectionType type) {
  return user.connection_types == 0 ||
         (user.connection_types & (1U << static_cast<unsigned>(type))) != 0;
}

const User* find_no_auth_user(const Authorization& authorization) {
  if (authorization.no_auth_user.empty()) {
    return nullptr;
  }
  const User* user = find_by_name(authorization, authorization.no_auth_user);
  return user != nullptr ? user : find_by_nkey(authorization, authorization.no_auth_user);
}

bool is_admitted_anonymously(const Options& options, const Credentials& given) {
  return options.authorization.admits_anonymous && !options.tls.map &&
         counts_as_anonymous(options.authorization, given);
}

std::string nonce_text(const Nonce& nonce) { return encode_base64_url(nonce); }

std::string shown_username(const Credentials& given) {
  return !given.token.empty() && given.username == given.token ? "[REDACTED]" : given.username;
}

LoginDecision decide_login(const Options& options, const Credentials& given, const TlsFacts* tls,
                           std::string_view nonce) {
  const Authorization& authorization = options.authorization;
  LoginDecision decision;
  if (authorization.operators.is_enabled()) {
    return decision;  // only a JWT admits
  }
  if (const MosquittoAccess& access = options.mqtt_listener.mosquitto;
      access.certificate_name != CertificateName::none) {
    decision.user = find_no_auth_user(authorization);
    decision.verdict = certificate_user_name(access, tls).empty() ? LoginVerdict::rejected
                                                                  : LoginVerdict::accepted;
    return decision;
  }
  if (!authorization.is_required() || is_admitted_anonymously(options, given)) {
    decision.verdict = LoginVerdict::accepted;
    return decision;
  }
  if (!authorization.users.empty()) {
    const User* user = nullptr;
    // Where no nkeys are configured the field means nothing.
    const bool has_nkeys = std::any_of(authorization.users.begin(), authorization.users.end(),
                                       [](const User& each) { return !each.nkey.empty(); });
    const bool is_anonymous = !options.tls.map && counts_as_anonymous(authorization, given);
    if (!given.nkey.empty() && has_nkeys && !is_anonymous) {
      user = find_by_nkey(authorization, given.nkey);
      if (user != nullptr) {
        decision = check_nkey(*user, given, nonce);
      }
    } else if (options.tls.map) {
      user = find_by_certificate(authorization, tls);
      decision.user = user;
      decision.verdict = user != nullptr ? LoginVerdict::accepted : LoginVerdict::rejected;
    } else if (is_anonymous && !authorization.no_auth_user.empty()) {
      user = find_no_auth_user(authorization);
      decision.user = user;
      decision.verdict = user != nullptr ? LoginVerdict::accepted : LoginVerdict::rejected;
    } else {
      user = find_by_name(authorization, given.username);
      if (user != nullptr && allows_type(*user, ConnectionType::standard)) {
        decision = compare_secret(user->password, given.password, user);
      }
      return decision.verdict == LoginVerdict::rejected ? refuse_as_slowly(authorization)
                                                        : decision;
    }
    if (user == nullptr || !allows_type(*user, ConnectionType::standard)) {
      return {};
    }
    return decision;
  }
  if (!authorization.token.empty()) {
    return compare_secret(authorization.token, given.token, nullptr);
  }
  if (given.username != authorization.username) {
    return refuse_as_slowly(authorization);
  }
  return compare_secret(authorization.password, given.password, nullptr);
}

}  // namespace rubus
