// `rubus import DIR`: copies the streams and consumers of a stopped nats-server to a running Rubus.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_import(const std::vector<std::string>& arguments);

}  // namespace rubus::io
