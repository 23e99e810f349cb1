// `rubus stream export`: writes stored messages as CSV or JSON lines, in constant memory.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_stream_export(const std::vector<std::string>& arguments);

}  // namespace rubus::io
