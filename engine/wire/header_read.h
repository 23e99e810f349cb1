// Reads the lines of a NATS header block. Names are compared as they are written.
#pragma once

#include <cstddef>
#include <string_view>

namespace rubus {

// Calls visit(name, value) for each line behind the first, until it returns false.
template <class Visit>
void for_each_header(std::string_view block, const Visit& visit) {
  std::size_t end = block.find("\r\n");
  while (end != std::string_view::npos) {
    block.remove_prefix(end + 2);
    end = block.find("\r\n");
    const std::string_view line = block.substr(0, end);
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) {
      continue;
    }
    std::string_view value = line.substr(colon + 1);
    while (!value.empty() && (value.front() == ' ' || value.front() == '\t')) {
      value.remove_prefix(1);
    }
    while (!value.empty() && (value.back() == ' ' || value.back() == '\t')) {
      value.remove_suffix(1);
    }
    if (!visit(line.substr(0, colon), value)) {
      return;
    }
  }
}

// The value of one header, as the message bears it; empty: none.
std::string_view header_value(std::string_view block, std::string_view name);

}  // namespace rubus
