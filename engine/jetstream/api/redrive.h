// $JS.API.CONSUMER.REDRIVE: gives a consumer its own copy of a dead letter. See ADRs 95 and 109.
#pragma once

#include <span>

#include "engine/jetstream/api/call.h"

namespace rubus {

std::span<const ApiEndpoint> redrive_endpoints();

}  // namespace rubus
