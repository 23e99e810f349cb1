// The length of a client's CONNECT, which can carry a JWT or another provider's token.
#pragma once

#include <cstdint>

#include "engine/seam/options.h"

namespace rubus {

// A max_control_line other than the default also bounds CONNECT, as in nats-server.
inline std::int64_t max_connect_line(const Options& options) {
  constexpr std::int64_t with_tokens = 65'536;
  const bool takes_tokens =
      options.authorization.operators.is_enabled() || options.authorization.callout.has_value();
  return takes_tokens && options.limits.max_control_line == Limits().max_control_line
             ? with_tokens
             : options.limits.max_control_line;
}

}  // namespace rubus
