// An origin that changes to interest retention must keep messages for its mirrors and sources from
// that moment on, whether or not they are reachable. See ADR 89.
#pragma once

#include "engine/jetstream/host/consumer_hosts.h"

namespace rubus {

// Replaces their temporary consumers by the durable ones that they would get on reconnecting.
// Call it before the update is logged.
void make_feeds_durable(StreamReplica& replica, ConsumerHosts& consumers,
                        const StreamConfig& updated);

}  // namespace rubus
