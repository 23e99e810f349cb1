// `rubus recover`: restarts a cluster from one server after its majority is lost for good.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

// Returns the exit code.
int run_recover(const std::vector<std::string>& arguments);

}  // namespace rubus::io
