#include "io/config/config_start_checks.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/auth/mosquitto_users.h"
#include "engine/routing/subject.h"
#include "io/config/directives/config_peers.h"
#include "io/config/language/config_text.h"
#include "io/config/language/config_value.h"

namespace rubus::io {

namespace {

constexpr std::string_view global_account = "$G";

std::optional<std::string> no_auth_user_error(const Authorization& authorization,
                                              const std::string& name) {
  if (name.empty()) {
    return std::nullopt;
  }
  if (authorization.users.empty()) {
    return "no_auth_user: \"" + name + "\" present, but users/nkeys are not defined";
  }
  const bool known = std::any_of(authorization.users.begin(), authorization.users.end(),
                                 [&name](const User& user) {
                                   return user.nkey.empty() ? user.name == name : user.nkey == name;
                                 });
  if (known) {
    return std::nullopt;
  }
  return "no_auth_user: \"" + name +
         "\" not present as user or nkey in authorization block or account configuration";
}

std::optional<std::string> listener_login_error(const Authorization& authorization,
                                                const ListenerOptions& listener,
                                                const std::string& block) {
  if (!listener.username.empty() || !listener.token.empty()) {
    const std::string what =
        block + " authentication " + (listener.username.empty() ? "token" : "username");
    if (!authorization.users.empty()) {
      return what + " not compatible with presence of users/nkeys";
    }
  }
  return no_auth_user_error(authorization, listener.no_auth_user);
}

std::optional<std::string> websocket_start_error(const ServerConfig& config) {
  const Authorization& authorization = config.engine.authorization;
  const WebSocketOptions& websocket = config.engine.websocket;
  if (!websocket.listener.enabled) {
    return std::nullopt;
  }
  if (!websocket.jwt_cookie.empty() && !authorization.operators.is_enabled()) {
    return "trusted operators or trusted keys configuration is required for JWT authentication via "
           "cookie " +
           go_quote(websocket.jwt_cookie);
  }
  return listener_login_error(authorization, websocket.listener, "websocket");
}

std::optional<std::string> mosquitto_access_error(const Options& options,
                                                  const ListenerOptions& listener) {
  const MosquittoAccess& access = listener.mosquitto;
  if (!access.account.empty() && access.account != global_account &&
      (access.account == options.system_account ||
       std::ranges::count(options.accounts, access.account, &AccountOptions::name) == 0)) {
    return "mqtt account " + go_quote(access.account) +
           " is not configured, or is the system account";
  }
  if (!access.is_enabled) {
    return std::nullopt;
  }
  const std::string keys = "mqtt password_file, acl_file, allow_anonymous and use_*_as_username ";
  if (options.authorization.operators.is_enabled() || options.authorization.callout.has_value()) {
    return keys + "are not compatible with operator mode or auth callout";
  }
  if (!listener.token.empty() || !listener.username.empty() || !listener.no_auth_user.empty() ||
      listener.tls.map) {
    return keys +
           "are not compatible with the listener's user, token, no_auth_user or verify_and_map";
  }
  if (access.certificate_name != CertificateName::none && !listener.tls.verify) {
    return "mqtt use_identity_as_username and use_subject_as_username require tls with verify";
  }
  return std::nullopt;
}

std::optional<std::string> mqtt_start_error(const ServerConfig& config) {
  const Options& options = config.engine;
  if (!options.mqtt_listener.enabled) {
    return std::nullopt;
  }
  if (options.cluster.enabled && options.identity.server_name.empty()) {
    return "mqtt requires server name to be explicitly set";
  }
  if (!options.jetstream.enabled) {
    return options.cluster.enabled
               ? "mqtt requires JetStream to be enabled on this server"
               : "mqtt requires JetStream to be enabled if running in standalone mode";
  }
  std::optional<std::string> error;
  for (std::size_t at = 0; at < config.mqtt_listener_count() && !error; ++at) {
    const ListenerOptions& listener = options.mqtt_listener_at(at);
    error = mosquitto_access_error(options, listener);
    // On a further port, a login of its own takes the place of the server's users.
    const bool has_own_login =
        at > 0 && !listener.username.empty() && listener.no_auth_user.empty();
    if (!error && !has_own_login) {
      error = listener_login_error(options.authorization, listener, "mqtt");
    }
  }
  return error;
}

// In operator mode accounts arrive later; check_operator_mode() has validated their keys.
bool is_configured(const Options& options, std::string_view name) {
  return options.authorization.operators.is_enabled() ||
         std::any_of(options.accounts.begin(), options.accounts.end(),
                     [name](const AccountOptions& account) { return account.name == name; });
}

bool is_known_system_account(const Options& options) {
  const std::string& name = options.system_account;
  return name.empty() || name == Options{}.system_account || name == global_account ||
         is_configured(options, name);
}

// Leaf nodes join accounts that exist; "" is the global one.
std::optional<std::string> leaf_account_error(const Options& options) {
  const auto error = [&options](const std::string& name,
                                std::string_view where) -> std::optional<std::string> {
    const bool usual_system = name == Options{}.system_account && options.system_account == name;
    if (name.empty() || name == global_account || usual_system || is_configured(options, name)) {
      return std::nullopt;
    }
    return "cannot find local account \"" + name + "\" specified in leafnode " + std::string(where);
  };
  std::optional<std::string> found = error(options.leaf.account, "authorization");
  for (const LeafUser& user : options.leaf.users) {
    found = found ? found : error(user.account, "authorization");
  }
  for (const LeafRemote& remote : options.leaf.remotes) {
    found = found ? found : error(remote.account, "remote");
  }
  return found;
}

std::optional<std::string> monitor_error(const ServerConfig& config) {
  const MonitorListen& monitor = config.monitor;
  if (monitor.http && monitor.https) {
    return "Can't start monitoring: can't specify both HTTP (" +
           std::to_string(monitor.http->port) + ") and HTTPs (" +
           std::to_string(monitor.https->port) + ") ports";
  }
  if (monitor.https && !config.tls.present) {
    return "Can't start monitoring: TLS cert and key required for HTTPS";
  }
  return std::nullopt;
}

std::optional<std::string> jetstream_error(const ServerConfig& config) {
  const Options& options = config.engine;
  const std::string& domain = options.jetstream.domain;
  if (domain.empty()) {
    return std::nullopt;
  }
  const std::string derived = "$JS." + domain + ".API.>";
  if (!is_valid_subject(derived)) {
    return "invalid domain name: derived " + go_quote(derived) + " is not a valid subject";
  }
  if (domain.find_first_of(".*>") != std::string::npos) {
    return "invalid domain name: may not contain ., * or >";
  }
  return std::nullopt;
}

std::optional<std::string> jetstream_cluster_error(const ServerConfig& config) {
  if (!config.engine.jetstream.enabled || !config.cluster_listen) {
    return std::nullopt;
  }
  if (config.engine.identity.server_name.empty()) {
    return "jetstream cluster requires `server_name` to be set";
  }
  if (config.engine.cluster.name.empty()) {
    return "jetstream cluster requires `cluster.name` to be set";
  }
  return std::nullopt;
}

// Nobody has streams there.
std::optional<std::string> system_jetstream_error(const Options& options) {
  const bool has_any = std::any_of(
      options.accounts.begin(), options.accounts.end(), [&options](const AccountOptions& account) {
        return account.name == options.system_account && account.jetstream;
      });
  return has_any && options.jetstream.enabled
             ? std::optional<std::string>("Not allowed to enable JetStream on the system account")
             : std::nullopt;
}

bool is_port(std::int32_t port) { return port >= -1 && port <= UINT16_MAX; }

std::optional<std::string> port_error(const ListenAddress& address, std::string_view failed) {
  if (is_port(address.port)) {
    return std::nullopt;
  }
  const std::string port = std::to_string(address.port);
  return std::string(failed) + address.host + ":" + port + ", \"listen tcp: address " + port +
         ": invalid port\"";
}

std::optional<std::string> limits_error(const Options& options) {
  if (options.lame_duck_duration.nanoseconds > 0 &&
      options.lame_duck_grace_period >= options.lame_duck_duration) {
    return "lame duck grace period (" + duration_text(options.lame_duck_grace_period) +
           ") should be strictly lower than lame duck duration (" +
           duration_text(options.lame_duck_duration) + ")";
  }
  if (options.limits.max_payload > options.limits.max_pending) {
    return "max_payload (" + std::to_string(options.limits.max_payload) +
           ") cannot be higher than max_pending (" + std::to_string(options.limits.max_pending) +
           ")";
  }
  if (std::optional<std::string> error = word_error("server name", options.identity.server_name)) {
    return error;
  }
  if (std::optional<std::string> error = leaf_account_error(options)) {
    return error;
  }
  if (std::optional<std::string> error =
          no_auth_user_error(options.authorization, options.authorization.no_auth_user)) {
    return error;
  }
  return cluster_name_error(options.cluster.name);
}

// In the words of the ports for other servers: they have no address.
std::optional<std::string> peer_port_error(const std::optional<ListenAddress>& address,
                                           std::string_view what) {
  if (!address || is_port(address->port)) {
    return std::nullopt;
  }
  const std::string port = std::to_string(address->port);
  return "Error listening on " + std::string(what) + " port: " + port + " - listen tcp: address " +
         port + ": invalid port";
}

bool has_secret(const auto& block) { return !block.token.empty() || !block.username.empty(); }

// The WebSocket port also leads to MQTT and leaf nodes, each with its own login but not its own
// TLS.
void warn_of_websocket_access(const Options& options, std::vector<std::string>& warnings) {
  const ListenerOptions& websocket = options.websocket.listener;
  const ListenerOptions& mqtt = options.mqtt_listener;
  const auto check = [&](const std::string& peers, bool has_login, bool verifies) {
    if (has_secret(websocket) && !has_login && !options.authorization.is_required()) {
      warnings.push_back(peers + " can use the WebSocket port without credentials");
    }
    if (verifies && !websocket.tls.verify) {
      warnings.push_back(peers + " can use the WebSocket port without a client certificate");
    }
  };
  if (websocket.enabled && mqtt.enabled) {
    check("MQTT clients", has_secret(mqtt) || mqtt.mosquitto.is_enabled,
          mqtt.tls.verify && !mqtt.tls.map &&
              mqtt.mosquitto.certificate_name == CertificateName::none);
  }
  if (websocket.enabled && options.leaf.enabled) {
    check("Leaf nodes", !options.leaf.users.empty(), options.leaf.tls.verify);
  }
}

void warn_of_open_nats_port(const ServerConfig& config, std::vector<std::string>& warnings) {
  const Authorization& authorization = config.engine.authorization;
  if (authorization.is_required() && !authorization.admits_anonymous &&
      authorization.no_auth_user.empty()) {
    return;
  }
  for (std::size_t at = 0; at < config.mqtt_listener_count(); ++at) {
    const MosquittoAccess& access = config.engine.mqtt_listener_at(at).mosquitto;
    if (access.has_password_file || access.has_acl_file) {
      warnings.emplace_back(
          "NATS clients need no credentials, and the MQTT password_file and acl_file do not apply "
          "to them");
      return;
    }
  }
}

bool is_plain_text(const std::string& password) {
  return password.substr(0, 2) != "$2" && !looks_like_mosquitto_hash(password);
}

bool has_plain_text_password(const Options& options) {
  const Authorization& authorization = options.authorization;
  if (!authorization.password.empty() && is_plain_text(authorization.password)) {
    return true;
  }
  return std::any_of(authorization.users.begin(), authorization.users.end(),
                     [&options](const User& user) {
                       const bool by_certificate = user.password.empty() && options.tls.map;
                       return user.nkey.empty() && !by_certificate && is_plain_text(user.password);
                     });
}

}  // namespace

std::optional<std::string> extension_warning(bool has_jetstream, const std::string& domain) {
  const std::string start =
      "A leaf remote shares the system account, but Rubus does not extend a hub's JetStream: ";
  if (!has_jetstream) {
    return domain.empty() ? std::nullopt
                          : std::optional(start +
                                          "clients of this server must name the hub's "
                                          "JetStream domain themselves");
  }
  return start + "this side has its own streams, so " +
         (domain.empty() ? "give it a JetStream domain that the hub does not have"
                         : "the hub's domain must not be " + go_quote(domain) + " too");
}

std::optional<std::string> extension_warning(const Options& options) {
  const bool shares_system_account =
      std::ranges::any_of(options.leaf.remotes, [&options](const LeafRemote& remote) {
        return !remote.account.empty() && remote.account == options.system_account;
      });
  return shares_system_account
             ? extension_warning(options.jetstream.enabled, options.jetstream.domain)
             : std::nullopt;
}

// A standalone server must hold what all accounts are promised at once. In a cluster an account's
// limit counts all servers, and more may join.
std::optional<std::string> reservation_error(const Options& options,
                                             const JetstreamOptions& limits) {
  if (options.cluster.enabled) {
    return std::nullopt;
  }
  const auto known = [](std::int64_t limit) {
    return limit < 0 ? INT64_MAX - 1 : std::min(limit, INT64_MAX - 1);
  };
  std::int64_t memory = known(limits.max_memory_bytes);
  std::int64_t file = known(limits.max_file_bytes);
  for (const AccountOptions& account : options.accounts) {
    if (account.jetstream) {
      memory -= std::min(std::max<std::int64_t>(account.jetstream->max_memory, 0), memory + 1);
      file -= std::min(std::max<std::int64_t>(account.jetstream->max_file, 0), file + 1);
    }
    if (memory < 0) {
      return "insufficient memory resources available (10028)";
    }
    if (file < 0) {
      return "insufficient storage resources available (10047)";
    }
  }
  return std::nullopt;
}

std::optional<StartRefusal> start_refusal(const ServerConfig& config) {
  if (const std::optional<std::string> error = limits_error(config.engine)) {
    return StartRefusal{*error, false};
  }
  for (const StartRefusal& error : config.start_errors) {
    if (!error.logged) {
      return error;
    }
  }
  if (!is_known_system_account(config.engine)) {
    return StartRefusal{"error resolving system account: account missing", false};
  }
  for (const auto& check :
       {websocket_start_error, mqtt_start_error, jetstream_error, jetstream_cluster_error}) {
    if (const std::optional<std::string> error = check(config)) {
      return StartRefusal{*error, false};
    }
  }
  if (const std::optional<std::string> error = system_jetstream_error(config.engine)) {
    return StartRefusal{*error, true};
  }
  if (const std::optional<std::string> error = monitor_error(config)) {
    return StartRefusal{*error, true};
  }
  if (const std::optional<std::string> error =
          port_error(config.client, "Error listening on port: ")) {
    return StartRefusal{*error, true};
  }
  const std::string monitoring = "Can't start monitoring: can't listen to the monitor port: ";
  for (const std::optional<std::string>& error :
       {config.monitor.http ? port_error(*config.monitor.http, monitoring) : std::nullopt,
        config.monitor.https ? port_error(*config.monitor.https, monitoring) : std::nullopt,
        config.metrics ? port_error(*config.metrics, "Error listening on prometheus port: ")
                       : std::nullopt,
        peer_port_error(config.cluster_listen, "router"),
        peer_port_error(config.leaf_listen, "leafnode")}) {
    if (error) {
      return StartRefusal{*error, true};
    }
  }
  return config.start_errors.empty() ? std::nullopt : std::optional(config.start_errors.front());
}

std::vector<std::string> start_warnings(const ServerConfig& config) {
  constexpr std::int64_t payload_advised = 8'388'608;
  std::vector<std::string> warnings;
  if (config.engine.limits.max_payload > payload_advised) {
    warnings.emplace_back(
        "Maximum payloads over 8.00 MB are generally discouraged and could lead to poor "
        "performance");
  }
  const Options& options = config.engine;
  if (options.authorization.operators.is_enabled() &&
      (has_secret(options.authorization) || has_secret(options.websocket.listener) ||
       has_secret(options.mqtt_listener))) {
    warnings.emplace_back(
        "A configured token or user has no effect in operator mode: clients need a JWT");
  }
  if (has_plain_text_password(config.engine)) {
    warnings.emplace_back("Plaintext passwords detected, use nkeys or bcrypt");
  }
  if (config.engine.authorization.admits_anonymous && !config.engine.tls.map) {
    warnings.emplace_back(anonymous_access_warning);
  }
  if (config.engine.cluster.enabled && config.engine.cluster.name.empty()) {
    warnings.emplace_back("Cluster name was dynamically generated, consider setting one");
  }
  if (std::optional<std::string> warning = extension_warning(options)) {
    warnings.push_back(*std::move(warning));
  }
  warn_of_websocket_access(config.engine, warnings);
  warn_of_open_nats_port(config, warnings);
  const auto unverified = [&warnings](bool insecure, std::string_view links) {
    if (insecure) {
      warnings.push_back("TLS certificate chain and hostname of " + std::string(links) +
                         " will not be verified. DO NOT USE IN PRODUCTION!");
    }
  };
  unverified(config.cluster_listen && config.cluster_tls.insecure, "solicited routes");
  unverified(std::any_of(config.leaf_remote_tls.begin(), config.leaf_remote_tls.end(),
                         [](const TlsFiles& files) { return files.insecure; }),
             "solicited leafnodes");
  return warnings;
}

}  // namespace rubus::io
