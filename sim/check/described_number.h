// Reads a field from the text of DurableShard::describe().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"

namespace rubus::sim {

// The value of the first field with this name, or 0 if there is none.
inline std::uint64_t described_number(std::string_view state, const std::string& name) {
  const std::string label = " " + name + "=";
  const std::size_t at = state.find(label);
  if (at == std::string_view::npos) {
    return 0;
  }
  state.remove_prefix(at + label.size());
  return parse_unsigned(state.substr(0, state.find_first_not_of("0123456789"))).value_or(0);
}

}  // namespace rubus::sim
