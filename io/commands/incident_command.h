// `rubus incident save`: collects the event histories of a cluster into one file.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_incident(const std::vector<std::string>& arguments);

}  // namespace rubus::io
