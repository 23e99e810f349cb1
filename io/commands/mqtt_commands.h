// `rubus mqtt`: sessions, retained topics, and the conversion of a mosquitto.conf.
#pragma once

#include <string>
#include <vector>

namespace rubus::io {

int run_mqtt(const std::vector<std::string>& arguments);

}  // namespace rubus::io
