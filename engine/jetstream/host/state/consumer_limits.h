// How a stream's `consumer_limits` and `max_consumers` relate to the consumers that it already has.
#pragma once

#include <string>
#include <vector>

#include "engine/jetstream/host/state/consumer_set.h"

namespace rubus {

// Without the consumers of mirrors and sources, which the servers manage.
std::vector<const Consumer*> consumers_exceeding(const ConsumerSet& consumers,
                                                 const ConsumerLimits& limits);
// A `count_max` below 1 is no limit.
bool exceeds_count(const ConsumerSet& consumers, std::int64_t count_max);
// The names of the first of them, separated by commas; or how many there are, if too many.
std::string names_exceeding(const ConsumerSet& consumers, const ConsumerLimits& limits,
                            std::int64_t count_max);
ConsumerConfig within_limits(ConsumerConfig config, const ConsumerLimits& limits);

}  // namespace rubus
