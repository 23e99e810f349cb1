// The console's page, which the WebSocket port serves, and the rule that keeps other sites away
// from it. io/console/bundle.py writes the page's definition. See ADR 97.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace rubus::io::websocket {

struct ConsolePage {
  std::string_view html;
  std::string_view gzipped;
  std::string_view policy;  // its Content-Security-Policy
};

ConsolePage console_page();

// A Host field without its port.
std::string_view host_name_of(std::string_view host);

// True for localhost, an IP address, or one of `names`. Another site can point any other name at
// this server through its own DNS records.
bool is_own_host(std::string_view host, std::span<const std::string> names);

}  // namespace rubus::io::websocket
