// `rubus stream redrive`: sends dead letters back to the consumers that gave them up.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_stream_redrive(const std::vector<std::string>& arguments);

}  // namespace rubus::io
