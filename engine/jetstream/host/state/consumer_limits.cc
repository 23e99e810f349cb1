#include "engine/jetstream/host/state/consumer_limits.h"

#include "engine/base/text_number.h"

namespace rubus {

namespace {

template <class Value>
bool exceeds(Value value, Value limit) {
  return limit > Value() && value > limit;
}

}  // namespace

std::vector<const Consumer*> consumers_exceeding(const ConsumerSet& consumers,
                                                 const ConsumerLimits& limits) {
  std::vector<const Consumer*> found;
  for (const auto& [name, consumer] : consumers.by_name()) {
    const ConsumerConfig& config = consumer->config();
    if (!config.feeds_stream() && (exceeds(config.max_ack_pending, limits.max_ack_pending) ||
                                   exceeds(config.inactive_threshold, limits.inactive_threshold))) {
      found.push_back(&*consumer);
    }
  }
  return found;
}

bool exceeds_count(const ConsumerSet& consumers, std::int64_t count_max) {
  return exceeds(static_cast<std::int64_t>(consumers.counts().limited), count_max);
}

std::string names_exceeding(const ConsumerSet& consumers, const ConsumerLimits& limits,
                            std::int64_t count_max) {
  if (exceeds_count(consumers, count_max)) {
    return number_text(consumers.counts().limited) + " consumers exceed max_consumers";
  }
  constexpr std::size_t text_size_max = 4096;
  std::string names;
  for (const Consumer* const consumer : consumers_exceeding(consumers, limits)) {
    if (names.size() > text_size_max) {
      return names + ", ...";
    }
    names.append(names.empty() ? "" : ", ").append(consumer->name());
  }
  return names;
}

ConsumerConfig within_limits(ConsumerConfig config, const ConsumerLimits& limits) {
  if (exceeds(config.max_ack_pending, limits.max_ack_pending)) {
    config.max_ack_pending = limits.max_ack_pending;
  }
  if (exceeds(config.inactive_threshold, limits.inactive_threshold)) {
    config.inactive_threshold = limits.inactive_threshold;
  }
  return config;
}

}  // namespace rubus
