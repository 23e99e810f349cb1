// Creates the state stream of an account, and adds replicas as servers join.
#pragma once

#include <optional>
#include <string>

#include "engine/jetstream/host/stream_table.h"

namespace rubus::mqtt_state {

// Does nothing if the stream exists. The request may be lost, so callers repeat it. Returns an
// error if waiting will not help.
std::optional<std::string> create_state_stream(JetStreamContext& context,
                                               const StreamTable& streams,
                                               const AccountStreams& account);

// Acts only on the meta leader.
void scale_state_stream(JetStreamContext& context, const AccountStreams& account);

}  // namespace rubus::mqtt_state
