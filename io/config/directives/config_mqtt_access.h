// The directives of an MQTT listener that come from Mosquitto: password_file, acl_file and others.
#pragma once

#include <span>

#include "io/config/directives/config_listener.h"

namespace rubus::io {

std::span<const Directive<ListenerReading>> mqtt_access_directives();

}  // namespace rubus::io
