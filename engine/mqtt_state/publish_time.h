// PublishTime: when a message or will was published, as a coordinator sees it (ADR 111).
#pragma once

#include "engine/base/time.h"
#include "engine/mqtt_state/protocol.h"

namespace rubus::mqtt_state {

struct PublishTime {
  Instant at;  // estimated, on this server's monotonic clock
  // The gateway's own reading, which orders its messages exactly.
  GatewayId gateway = 0;
  GatewayTime clock = 0;

  bool is_before(const PublishTime& other) const {
    return gateway != 0 && gateway == other.gateway ? clock < other.clock : at < other.at;
  }
};

}  // namespace rubus::mqtt_state
