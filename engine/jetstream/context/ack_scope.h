// With the feature flag js_ack_fc_v2, ack and flow control subjects also name the domain and the
// account, so that equal stream names in different domains or imported accounts do not collide.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/archive/checksums.h"
#include "engine/base/random.h"
#include "engine/seam/options.h"

namespace rubus {

// What goes between "$JS.ACK." or "$JS.FC." and the stream name; empty without the flag.
inline std::string ack_scope_of(const JetstreamOptions& options, std::string_view account) {
  constexpr std::size_t hash_size = 8;
  if (!options.has_scoped_acks) {
    return {};
  }
  std::string scope = options.domain.empty() ? "_." : options.domain + ".";
  const archive::HashKey digest = archive::sha256(account);
  for (const char byte : std::string_view(digest.data(), hash_size)) {
    scope.push_back(token_letters[static_cast<unsigned char>(byte) % token_letters.size()]);
  }
  return scope + ".";
}

}  // namespace rubus
