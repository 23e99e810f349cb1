// The users and secrets that apply to one connection type: the server's, without the users that may
// not connect this way, and with the overrides of the websocket, mqtt or leafnodes block.
#pragma once

#include <memory>

#include "engine/seam/options.h"

namespace rubus {

// Only `authorization` and `tls.map` of the result are meaningful: the input of decide_login().
std::shared_ptr<const Options> listener_rules(const Options& options, ConnectionType type);

}  // namespace rubus
