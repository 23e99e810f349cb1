// MqttOptions: the protocol settings of the `mqtt {}` block. Each field is named after its key.
#pragma once

#include <cstdint>

#include "engine/base/time.h"

namespace rubus {

struct MqttOptions {
  Duration max_keepalive;                      // 0: no maximum
  std::int64_t max_topic_alias = 64;           // per connection and direction; 0 to 65,535
  std::int64_t max_ack_pending = 1024;         // unacknowledged deliveries per client; 1 to 65,535
  std::int64_t stream_replicas = 0;            // 0: one per server, at most three
  std::int64_t max_queued_messages = 100'000;  // per session
  std::int64_t max_queued_bytes = 67'108'864;  // per session
  std::int64_t max_retained_messages = 100'000;  // per account
  bool discards_new = false;                     // `discard: new`: a full queue refuses publishers
};

}  // namespace rubus
