// The directives that websocket {} and mqtt {} have in common.
#pragma once

#include <span>

#include "io/config/directives/config_field.h"

namespace rubus::io {

struct ListenerReading {
  ServerConfig& config;
  ListenerConfig& shell;
  ListenerOptions& options;
  bool no_tls = false;
  bool has_listeners = false;  // the block needs no port of its own
};

// Reads the block by the common directives and `own`.
void read_listener(ListenerReading& block, std::span<const Directive<ListenerReading>> own,
                   const Field& field);
// Defined in config_tls.cc.
void read_listener_tls(ListenerReading& block, const Field& field);

}  // namespace rubus::io
