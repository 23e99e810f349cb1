// `rubus repair DIR`.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

// Returns the exit code.
int run_repair(const std::vector<std::string>& arguments);

}  // namespace rubus::io
