#include "engine/meta/config_memory.h"

#include <algorithm>

#include "engine/routing/subject.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

constexpr std::uint64_t config_text_overhead = 48;

std::uint64_t source_config_bytes(const SourceConfig& source) {
  constexpr std::uint64_t fixed_bytes = 320;
  std::uint64_t bytes = fixed_bytes + source.name.size() + source.filter.size() +
                        source.api_prefix.size() + source.deliver_prefix.size() +
                        source.consumer.size() + source.consumer_subject.size();
  for (const TransformConfig& each : source.transforms) {
    bytes += 2 * config_text_overhead + each.source.size() + each.destination.size();
  }
  return bytes;
}

std::uint64_t subject_list_bytes(const StreamConfig& config) {
  std::uint64_t bytes = 0;
  for (const std::string& subject : config.subjects) {
    bytes += config_text_overhead + subject.size();
  }
  return bytes;
}

// Every server subscribes to the subjects. A wildcard takes a node of the index for each token.
std::uint64_t subject_tree_bytes(const StreamConfig& config) {
  constexpr std::uint64_t node_bytes = 128;
  constexpr std::size_t usual_tokens = 2;  // which the fixed charges include
  std::uint64_t nodes = 0;
  for (const std::string& subject : config.subjects) {
    nodes +=
        has_wildcard(subject) ? std::max(count_tokens(subject), usual_tokens) - usual_tokens : 0;
  }
  return nodes * node_bytes;
}

// What one copy holds on the heap.
std::uint64_t config_heap_bytes(const StreamConfig& config) {
  std::uint64_t bytes = config.name.size() + config.description.size() +
                        config.placement.cluster.size() + config.placement.preferred.size() +
                        subject_list_bytes(config);
  for (const std::string& tag : config.placement.tags) {
    bytes += config_text_overhead + tag.size();
  }
  for (const auto& [key, value] : config.metadata) {
    bytes += 2 * config_text_overhead + key.size() + value.size();
  }
  for (const auto* const transform : {&config.subject_transform, &config.republish}) {
    if (transform->has_value()) {
      bytes += (*transform)->source.size() + (*transform)->destination.size();
    }
  }
  for (const SourceConfig& source : config.origins()) {
    bytes += source_config_bytes(source);
  }
  return bytes;
}

}  // namespace

std::uint64_t replica_config_bytes(const StreamConfig& config) {
  constexpr std::uint64_t subscription_bytes = 350;
  constexpr std::uint64_t compiled_transform_bytes = 1500;
  std::uint64_t transforms = 0;
  for (const SourceConfig& source : config.origins()) {
    transforms += source.transforms.size();
  }
  return config_heap_bytes(config) + 2 * subject_list_bytes(config) +
         transforms * compiled_transform_bytes + config.subjects.size() * subscription_bytes;
}

std::uint64_t catalogue_config_bytes(const StreamConfig& config) {
  constexpr std::uint64_t entry_bytes = 1024;
  const std::uint64_t decoded =
      entry_bytes + config_heap_bytes(config) + config.name.size() + subject_list_bytes(config);
  return 2 * decoded + 3 * stored_text(config).size() + subject_tree_bytes(config);
}

std::uint64_t assignment_work(const StreamConfig& config) {
  return 1000 + config_heap_bytes(config) / 4;
}

}  // namespace rubus
