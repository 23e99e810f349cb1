// What a configuration file would do without saying so to clients: streams in its store that it
// leaves out of reach, and a leaf connection that does not extend the hub's JetStream.
#pragma once

#include <string>
#include <vector>

#include "io/doctor/findings.h"

namespace rubus::io {

// Reads the file and its `store_dir`, which may be in use, and changes neither.
std::vector<Finding> check_config(const std::string& file);

// `streams` are labels such as "$G > ORDERS".
Finding judge_unreachable_streams(const std::vector<std::string>& streams);
// Without a domain, or without JetStream, the arrangement cannot mean anything else.
FindingLevel extension_level(bool has_jetstream, const std::string& domain);

}  // namespace rubus::io
