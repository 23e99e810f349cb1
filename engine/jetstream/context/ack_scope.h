// With the feature flag js_ack_fc_v2, ack and flow control subjects also name the domain and the
// account, so that equal stream names in different domains or imported accounts do not collide.
#pragma once

#include <string>
#include <string_view>

#include "engine/jetstream/context/short_hash.h"
#include "engine/seam/options.h"

namespace rubus {

// What goes between "$JS.ACK." or "$JS.FC." and the stream name; empty without the flag.
inline std::string ack_scope_of(const JetstreamOptions& options, std::string_view account) {
  if (!options.has_scoped_acks) {
    return {};
  }
  return (options.domain.empty() ? "_" : options.domain) + "." + short_hash(account) + ".";
}

}  // namespace rubus
