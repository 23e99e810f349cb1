// How a stream's `consumer_limits` relate to the consumers that it already has.
#pragma once

#include <string>
#include <vector>

#include "engine/jetstream/host/state/consumer_set.h"

namespace rubus {

// Without the consumers of mirrors and sources, which the servers manage.
std::vector<const Consumer*> consumers_exceeding(const ConsumerSet& consumers,
                                                 const ConsumerLimits& limits);
// The names of the first of them, separated by commas.
std::string names_exceeding(const ConsumerSet& consumers, const ConsumerLimits& limits);
ConsumerConfig within_limits(ConsumerConfig config, const ConsumerLimits& limits);

}  // namespace rubus
