#include "engine/peer/discovery/known_servers.h"

#include <cstddef>
#include <optional>
#include <string_view>

#include "engine/base/digest.h"

namespace rubus {

namespace {

std::uint64_t key_of(std::string_view kind, std::string_view text) {
  Digest digest;
  digest.add(kind);
  digest.add(text);
  return digest.value();
}

// What outlasts a restart. A server that has yet to open its store has nothing.
std::optional<std::uint64_t> lasting_key(const RouteInfo& info) {
  if (info.member != MemberId()) {
    return info.member.value;
  }
  if (!info.rubus.empty() && !info.is_core_only) {
    return std::nullopt;
  }
  return key_of("name", info.server_name == info.server_id ? std::string_view() : info.server_name);
}

}  // namespace

void KnownServers::add(const RouteInfo& info) {
  // A forgotten server can still dial this one.
  constexpr std::size_t keys_max = 1024;
  if (keys_.size() >= keys_max) {
    keys_.clear();
  }
  keys_.insert(key_of("process", info.server_id));
  if (const std::optional<std::uint64_t> key = lasting_key(info)) {
    keys_.insert(*key);
  }
}

bool KnownServers::contains(const RouteInfo& info) const {
  const std::optional<std::uint64_t> key = lasting_key(info);
  return keys_.contains(key_of("process", info.server_id)) ||
         (key.has_value() && keys_.contains(*key));
}

}  // namespace rubus
