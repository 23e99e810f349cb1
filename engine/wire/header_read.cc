#include "engine/wire/header_read.h"

namespace rubus {

std::string_view header_value(std::string_view block, std::string_view name) {
  std::string_view found;
  for_each_header(block, [&](std::string_view each, std::string_view value) {
    if (each != name) {
      return true;
    }
    found = value;
    return false;
  });
  return found;
}

}  // namespace rubus
