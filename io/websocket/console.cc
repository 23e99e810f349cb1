#include "io/websocket/console.h"

#include <arpa/inet.h>

#include <algorithm>

#include "io/config/language/config_text.h"

namespace rubus::io::websocket {

std::string_view host_name_of(std::string_view host) {
  const std::size_t colon = host.rfind(':');
  return host.ends_with(']') ? host : host.substr(0, colon);
}

bool is_own_host(std::string_view host, std::span<const std::string> names) {
  const std::string name = lower_case(host_name_of(host));
  in6_addr parsed{};
  if (name.starts_with('[') && name.ends_with(']')) {
    return inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &parsed) == 1;
  }
  return name == "localhost" || inet_pton(AF_INET, name.c_str(), &parsed) == 1 ||
         std::ranges::any_of(names,
                             [&name](const std::string& each) { return lower_case(each) == name; });
}

}  // namespace rubus::io::websocket
