// `rubus backup`: saves all streams of an account as a new generation in a directory.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_backup(const std::vector<std::string>& arguments);

}  // namespace rubus::io
