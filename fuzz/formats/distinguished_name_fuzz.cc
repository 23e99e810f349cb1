// A distinguished name has the same attributes in reverse order, and with spaces between them.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "engine/auth/distinguished_name.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  const std::vector<std::string> attributes = name_attributes(input);
  std::string reversed;
  for (const std::string& each : attributes) {
    reversed.insert(0, reversed.empty() ? each : each + " , ");
  }
  law(input.ends_with('\\') || name_attributes(reversed) == attributes,
      "neither order nor spaces count", reversed);
  for (const std::vector<std::string>& each : user_name_candidates(input)) {
    law(!each.empty() && std::ranges::includes(attributes, each), "a candidate adds no attribute",
        input);
  }
}

}  // namespace rubus::fuzz
