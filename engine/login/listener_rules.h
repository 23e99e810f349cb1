// The users and secrets that apply to one connection type: the server's, without the users that may
// not connect this way, and with the overrides of the websocket, mqtt or leafnodes block.
#pragma once

#include <memory>

#include "engine/seam/options.h"

namespace rubus {

// The input of decide_login(). Of the result, only `authorization`, `tls.map` and the certificate
// name of `mqtt_listener` are meaningful. `mqtt_listener` is an index for mqtt_listener_at().
std::shared_ptr<const Options> listener_rules(const Options& options, ConnectionType type,
                                              std::size_t mqtt_listener = 0);

}  // namespace rubus
