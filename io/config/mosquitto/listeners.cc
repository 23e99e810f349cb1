#include "io/config/mosquitto/listeners.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "engine/text/go_text.h"
#include "io/config/language/config_text.h"
#include "io/config/mosquitto/access_files.h"
#include "io/config/mosquitto/text_lines.h"

namespace rubus::io::mosquitto {

namespace {

using Family = ListenerSetUp::Family;

// Mosquitto asks several sources of a kind in turn, which one file cannot express.
void add_access_file(AccessSetUp& result, const std::string& key, const std::string& file) {
  if (file.empty() || result.settings.try_emplace(key, file).first->second != file) {
    result.lost_rule = file.empty() ? "a plugin without its " + key : "a second " + key;
  }
}

// The later scope decides on anonymous clients.
void add_scope(const SetUp& set_up, const AccessSetUp& scope, AccessSetUp& result) {
  for (const auto& [key, value] : scope.settings) {
    if (key == "allow_anonymous") {
      result.settings[key] = value;
    } else {
      add_access_file(result, key, value);
    }
  }
  for (const std::size_t index : scope.plugins) {
    const PluginSetUp& plugin = set_up.plugins[index];
    if (plugin.kind == PluginSetUp::Kind::unknown) {
      result.lost_rule = "a plugin";
    } else if (plugin.kind != PluginSetUp::Kind::harmless) {
      add_access_file(result,
                      plugin.kind == PluginSetUp::Kind::acl_file ? "acl_file" : "password_file",
                      plugin.file);
    }
  }
  result.lost_rule = scope.lost_rule.empty() ? result.lost_rule : scope.lost_rule;
}

void settle_access(SetUp& set_up, ListenerSetUp& listener, bool is_local_only) {
  AccessSetUp all;
  add_scope(set_up, set_up.global, all);
  if (set_up.has_settings_per_listener) {
    all.settings.erase("allow_anonymous");
  }
  add_scope(set_up, listener.own, all);
  if (listener.ties_client_id_to_user && all.settings.contains("acl_file")) {
    all.lost_rule = "use_username_as_clientid";  // a client could choose what %c grants
  }
  if (!all.lost_rule.empty()) {
    listener.access = {{"allow_anonymous", "false"}};
    set_up.note(listener.place, "access to the listener",
                "it depends on " + all.lost_rule + ", so it refuses every client", true);
    return;
  }
  Settings& access = listener.access = std::move(all.settings);
  const bool has_passwords = access.contains("password_file");
  access.try_emplace("allow_anonymous", is_local_only && !has_passwords ? "true" : "false");
  if (!listener.tls.empty() && !listener.identity.empty()) {
    access.insert(*listener.identity.begin());  // the common name comes first
  } else if (!has_passwords && access["allow_anonymous"] == "false") {
    set_up.note(listener.place, "a way to log in",
                "the listener has neither password_file nor allow_anonymous true", true);
  }
}

void settle_tls(ListenerSetUp& listener) {
  Settings& tls = listener.tls;
  const bool has_tls = tls.contains("cert_file") || tls.contains("key_file");
  if (has_tls != (tls.contains("cert_file") && tls.contains("key_file"))) {
    listener.obstacle = "TLS needs both certfile and keyfile";
  } else if (tls.contains("verify") && (!has_tls || !tls.contains("ca_file"))) {
    listener.obstacle = "require_certificate needs certfile, keyfile and cafile";
  } else if (has_tls && !listener.identity.empty() && !tls.contains("verify")) {
    listener.obstacle = "user names from certificates need require_certificate";
  }
  if (!has_tls) {
    tls.clear();
  }
}

// Afterwards an empty host stands for every address of the family.
void settle_address(ListenerSetUp& listener) {
  if (listener.host == "0.0.0.0" || listener.host == "::") {
    listener.family = listener.host == "::" ? Family::ipv6 : Family::ipv4;
    listener.host.clear();
  }
  if (listener.device.empty()) {
    return;
  }
  if (!listener.host.empty() || listener.family != Family::both) {
    listener.obstacle = "Rubus takes either an interface, or an address or its family";
  }
  listener.host = listener.device;
}

// Returns true if `earlier` serves the clients of `listener` too.
bool merge_on_same_port(ListenerSetUp& earlier, ListenerSetUp& listener) {
  const bool is_apart =
      !earlier.host.empty() && !listener.host.empty() && earlier.host != listener.host;
  if (earlier.port != listener.port || is_apart) {
    return false;
  }
  if (earlier.host != listener.host || earlier.is_websocket != listener.is_websocket ||
      earlier.tls != listener.tls || earlier.access != listener.access) {
    ListenerSetUp& lost = earlier.family == Family::ipv6 ? earlier : listener;
    lost.obstacle = "another listener has the same port and other settings";
    return false;
  }
  earlier.family = earlier.family == listener.family ? earlier.family : Family::both;
  return true;
}

// Why Rubus would not start with the file that the setting names.
std::optional<std::string> file_problem(const std::string& key, const std::string& value,
                                        const ConversionSource& source) {
  const ConfigTree tree = parse_config_text("path: " + value, "setting", {});
  const ConfigValue* const path = tree.root.find("path");
  const FileReading file = source.read_file(path == nullptr ? std::string() : path->text);
  if (auto error = file.error.has_value() ? file.error : text_error(file.text)) {
    return error;
  }
  if (key == "acl_file") {
    MosquittoAccess unused;
    for (const FileProblem& problem : read_acl_file(file.text, unused)) {
      if (problem.is_error) {
        return "line " + std::to_string(problem.line) + ": " + problem.text;
      }
    }
  } else if (key != "password_file" &&
             (file.text.find("-----BEGIN ") == std::string::npos ||
              (key == "key_file" && file.text.find("ENCRYPTED") != std::string::npos))) {
    return "the file is not in PEM format, or needs a passphrase";
  }
  return std::nullopt;
}

void check_files(SetUp& set_up, const ListenerSetUp& listener, const ConversionSource& source) {
  for (const Settings* const settings : {&listener.tls, &listener.access}) {
    for (const auto& [key, value] : *settings) {
      if (const auto problem =
              key.ends_with("_file") ? file_problem(key, value, source) : std::nullopt) {
        set_up.notes.push_back({visible_text(listener.place + ": Rubus does not start with this " +
                                             key + ": " + *problem),
                                true});
      }
    }
  }
}

std::vector<ListenerSetUp> declared_listeners(SetUp& set_up) {
  std::vector<ListenerSetUp> all = std::move(set_up.listeners);
  const bool is_local_only = all.size() == 1 && !all.front().is_declared;
  if (is_local_only) {
    all.front().host = "127.0.0.1";
  } else if (const ListenerSetUp& first = all.front(); !first.is_declared) {
    if (!first.own.settings.empty() || !first.own.plugins.empty() || !first.obstacle.empty()) {
      set_up.note(all[1].place, "what precedes this listener", "it applies to no listener", true);
    }
    all.erase(all.begin());
  }
  std::vector<ListenerSetUp> distinct;
  for (ListenerSetUp& listener : all) {
    settle_tls(listener);
    settle_address(listener);
    if (listener.obstacle.empty()) {
      settle_access(set_up, listener, is_local_only);
    }
    if (std::ranges::none_of(distinct, [&listener](ListenerSetUp& earlier) {
          return earlier.obstacle.empty() && listener.obstacle.empty() &&
                 merge_on_same_port(earlier, listener);
        })) {
      distinct.push_back(std::move(listener));
    }
  }
  return distinct;
}

}  // namespace

std::vector<ListenerSetUp> settle_listeners(SetUp& set_up, const ConversionSource& source) {
  constexpr std::size_t listeners_max = 16;
  std::vector<ListenerSetUp> usable;
  for (ListenerSetUp& listener : declared_listeners(set_up)) {
    if (listener.obstacle.empty() && listener.host.empty() && listener.family == Family::ipv6) {
      listener.obstacle = "Rubus cannot listen on all IPv6 addresses without IPv4";
    } else if (listener.obstacle.empty() && usable.size() == listeners_max) {
      listener.obstacle = "Rubus has at most 16 MQTT listeners";
    }
    if (!listener.obstacle.empty()) {
      set_up.note(listener.place, "listener", listener.obstacle, true);
      continue;
    }
    if (listener.host.empty() && listener.family == Family::ipv4) {
      listener.host = any_ipv4_host;
    }
    check_files(set_up, listener, source);
    usable.push_back(std::move(listener));
  }
  return usable;
}

}  // namespace rubus::io::mosquitto
