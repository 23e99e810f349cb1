// The directives resolver, resolver_tls, resolver_preload and resolver_pinned_accounts.
#include <algorithm>

#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"
#include "io/jwt/verified_jwt.h"

namespace rubus::io {

namespace {

constexpr std::string_view resolver_forms =
    "error parsing account resolver, should be MEM or  URL(\"url\") or a map containing dir and "
    "type state=[FULL|CACHE])";

struct ResolverBlock {
  ResolverConfig& config;
  std::string type{};
  std::optional<Duration> time_to_live{};
  std::optional<Duration> interval{};
  std::optional<Duration> timeout{};
};

constexpr Directive<ResolverBlock> resolver_table[] = {
    {"type", [](ResolverBlock& r, const Field& f) { f.into(r.type); }},
    {"dir", [](ResolverBlock& r, const Field& f) { f.into(r.config.directory); }},
    {"allow_delete", [](ResolverBlock& r, const Field& f) { f.into(r.config.allows_delete); }},
    {"hard_delete", [](ResolverBlock& r, const Field& f) { f.into(r.config.is_delete_hard); }},
    {"limit", [](ResolverBlock& r, const Field& f) { f.into(r.config.limit); }},
    {"ttl", [](ResolverBlock& r, const Field& f) { r.time_to_live = f.text_duration(""); }},
    {"interval", [](ResolverBlock& r, const Field& f) { r.interval = f.text_duration(""); }},
    {"timeout", [](ResolverBlock& r, const Field& f) { r.timeout = f.text_duration(""); }},
};

void read_resolver_block(ServerConfig& config, const Field& field) {
  ResolverBlock block{config.resolver};
  for (const ConfigEntry& entry : field.value.entries) {
    const Field part{entry.key, entry.value, field.report, field.source};
    const auto* const known =
        std::ranges::find(resolver_table, part.lower_key(), &Directive<ResolverBlock>::names);
    if (known != std::end(resolver_table)) {
      known->read(block, part);
    } else if (!entry.value.used_as_variable) {
      part.remark("is not a resolver setting and has no effect");  // nats-server starts, too
    }
  }
  OperatorOptions& operators = config.engine.authorization.operators;
  const auto refuse_if = [&field](bool is_wrong, std::string_view error) {
    if (is_wrong) {
      field.error(error);
    }
  };
  const std::string type = lower_case(block.type);
  const Duration interval = block.interval.value_or(Duration());
  const Duration time_to_live = block.time_to_live.value_or(Duration());
  if (type == "full") {
    operators.resolver = ResolverKind::full;
    operators.refresh_interval = interval > Duration() ? interval : seconds(60);
    refuse_if(time_to_live != Duration(), "FULL does not accept ttl");
    refuse_if(block.config.is_delete_hard && !block.config.allows_delete,
              "hard_delete has no effect without delete");
  } else if (type == "cache") {
    operators.resolver = ResolverKind::cache;
    operators.refresh_interval = time_to_live;
    refuse_if(interval != Duration(), "CACHE does not accept sync");
    refuse_if(block.config.allows_delete, "CACHE does not accept allow_delete");
    refuse_if(block.config.is_delete_hard, "CACHE does not accept hard_delete");
  } else {
    operators.resolver = ResolverKind::memory;
    return refuse_if(type != "mem" && type != "memory", resolver_forms);
  }
  operators.lookup_timeout = block.timeout.value_or(operators.lookup_timeout);
  refuse_if(operators.lookup_timeout <= Duration(), "the resolver's timeout must be positive");
  refuse_if(block.config.directory.empty(), "dir has no value and needs to point to a directory");
}

}  // namespace

bool set_resolver_url(ServerConfig& config, const std::string& text) {
  const UrlReading reading = parse_url(text);
  const ParsedUrl& url = reading.url;
  if (reading.error || !has_name("http https", url.scheme) || url.host.empty() ||
      !has_dialable_port(url) || text.find_first_of(" ?#") != std::string::npos) {
    return false;
  }
  RemoteUrl& remote = config.resolver.url = remote_of(url, url.scheme == "https" ? 443 : 80);
  remote.tls = url.scheme == "https";
  remote.path = text.substr(std::min(text.find('/', url.scheme.size() + 3), text.size()));
  remote.path += remote.path.ends_with('/') ? "" : "/";
  config.engine.authorization.operators.resolver = ResolverKind::url;
  return true;
}

void read_resolver(ConfigReading& reading, const Field& field) {
  reading.operators.note_dependent(field);
  if (field.value.kind == ConfigKind::map) {
    return read_resolver_block(reading.config, field);
  }
  if (field.value.kind != ConfigKind::text) {
    return field.error("error parsing operator resolver, wrong type " +
                       std::string(go_type_name(field.value.kind)));
  }
  std::string text = field.value.text;
  std::erase_if(text, [](char each) { return each == ' ' || each == '"'; });
  if (lower_case(text).starts_with("mem")) {
    reading.config.engine.authorization.operators.resolver = ResolverKind::memory;
  } else if (!lower_case(text).starts_with("url(") || !text.ends_with(')') ||
             !set_resolver_url(reading.config, text.substr(4, text.size() - 5))) {
    field.error(resolver_forms);
  }
}

void read_resolver_tls(ConfigReading& reading, const Field& field) {
  reading.operators.note_dependent(field);
  if (std::optional<PeerTlsReading> tls = read_peer_tls(field, TlsPlace::leaf_remote)) {
    reading.config.resolver.tls = std::move(tls->files);
  }
}

void read_resolver_preload(ConfigReading& reading, const Field& field) {
  if (field.value.kind != ConfigKind::map) {
    return field.error("preload should be a map of account_public_key:account_jwt");
  }
  reading.operators.note_dependent(field);
  for (const ConfigEntry& entry : field.value.entries) {
    if (entry.value.kind != ConfigKind::text) {
      field.report.error(entry.value.place, "preload map value should be a string JWT");
      continue;
    }
    std::string error;
    const std::string token(find_jwt(entry.value.text));
    if (const std::optional<Jwt> jwt = verify_jwt(token, error); jwt && jwt->type == "account") {
      reading.config.resolver.preloads[entry.key] = token;
    } else {
      reading.operators.invalid_preloads.push_back(entry.value.place);
    }
  }
}

void read_resolver_pinned_accounts(ConfigReading& reading, const Field& field) {
  reading.operators.note_dependent(field);
  if (auto keys = field.strings("resolver_pinned_accounts")) {
    reading.config.engine.authorization.operators.pinned_accounts = *std::move(keys);
  }
}

}  // namespace rubus::io
