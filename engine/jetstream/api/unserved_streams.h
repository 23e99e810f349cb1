// What the API says about the streams that a single server keeps but cannot serve. Its metadata
// lacks them, but a client must neither take them as deleted nor take their subjects. See ADR 83.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/api/call.h"

namespace rubus {

// Those of the caller's account. A log whose owner cannot be read is listed for every account,
// under a name made from its number.
std::vector<std::string> unserved_streams(const ApiCall& call);
// The refusal of a request that names one of them.
std::optional<ApiError> check_unserved(const ApiCall& call, std::string_view name);
std::optional<ApiError> check_unserved_subjects(const ApiCall& call, const StreamConfig& config);

}  // namespace rubus
