// Decides what becomes of each listener of a mosquitto.conf, once all lines are read.
//
// Invariant: a listener of the result admits no client, on no address, that Mosquitto refuses.
#pragma once

#include <string_view>
#include <vector>

#include "io/config/mosquitto/set_up.h"

namespace rubus::io::mosquitto {

// Rubus, like nats-server, takes "0.0.0.0" for both address families.
inline constexpr std::string_view any_ipv4_host = "0";

// Adds a note for each listener that is left out, refuses every client, or would not start.
std::vector<ListenerSetUp> settle_listeners(SetUp& set_up, const ConversionSource& source);

}  // namespace rubus::io::mosquitto
