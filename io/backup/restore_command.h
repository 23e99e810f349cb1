// `rubus restore`: lists, verifies and restores the generations that `rubus backup` wrote.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_restore(const std::vector<std::string>& arguments);

}  // namespace rubus::io
