#include "io/config/directives/config_listener.h"

#include <vector>

#include "io/config/directives/config_peers.h"
#include "io/config/directives/config_reading.h"

namespace rubus::io {

namespace {

// One user or a token; no users array.
void read_listener_login(ListenerReading& block, const Field& field) {
  static constexpr Directive<ListenerOptions> table[] = {
      {"user username", [](ListenerOptions& o, const Field& f) { f.into(o.username); }},
      {"password pass", [](ListenerOptions& o, const Field& f) { f.into_secret(o.password); }},
      {"token", [](ListenerOptions& o, const Field& f) { f.into_secret(o.token); }},
      {"timeout",
       [](ListenerOptions& o, const Field& f) {
         o.authentication_timeout =
             read_timeout(f, "error parsing authorization config, ").value_or(Duration());
       }},
  };
  if (field.value.kind != ConfigKind::map) {
    return field.report.wrong_type(field.value, ConfigKind::map);
  }
  read_map(table, block.options, field.value, field.report, field.source);
  if (block.options.username.empty() && !block.options.password.empty()) {
    field.remark("has a password without effect: it names no user");
    block.options.password.clear();
  }
}

constexpr Directive<ListenerReading> listener_table[] = {
    {"listen", [](ListenerReading& b,
                  const Field& f) { b.shell.address = f.listen().value_or(b.shell.address); }},
    {"port", [](ListenerReading& b, const Field& f) { f.into_port(b.shell.address.port); }},
    {"host net", [](ListenerReading& b, const Field& f) { f.into(b.shell.address.host); }},
    {"tls", read_listener_tls},
    {"authorization authentication", read_listener_login},
    {"no_auth_user", [](ListenerReading& b, const Field& f) { f.into(b.options.no_auth_user); }},
};

}  // namespace

void read_listener(ListenerReading& block, std::span<const Directive<ListenerReading>> own,
                   const Field& field) {
  std::vector<Directive<ListenerReading>> table(own.begin(), own.end());
  for (const Directive<ListenerReading>& common : listener_table) {
    table.push_back(common);
  }
  read_map(table, block, field.value, field.report, field.source);
  block.options.enabled = block.shell.is_enabled();
  if (!block.options.enabled && !block.has_listeners) {
    return field.remark("has no effect: it names no port");
  }
  default_if_zero(block.shell.address.host, ListenAddress{}.host);
  block.options.host = block.shell.address.host;
}

}  // namespace rubus::io
