#include "engine/stream/publish_headers.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace rubus {

namespace {

struct Known {
  std::string_view name;
  std::string_view PublishHeaders::*place;
};

// Sorted by name.
constexpr std::array<Known, 19> known_headers = {{
    {"KV-Operation", &PublishHeaders::key_operation},
    {"Nats-Batch-Commit", &PublishHeaders::batch_commit},
    {"Nats-Batch-Id", &PublishHeaders::batch_id},
    {"Nats-Batch-Sequence", &PublishHeaders::batch_sequence},
    {"Nats-Expected-Last-Msg-Id", &PublishHeaders::expected_last_message_id},
    {"Nats-Expected-Last-Sequence", &PublishHeaders::expected_last_sequence},
    {"Nats-Expected-Last-Subject-Sequence", &PublishHeaders::expected_last_subject_sequence},
    {"Nats-Expected-Last-Subject-Sequence-Subject",
     &PublishHeaders::expected_last_subject_sequence_subject},
    {"Nats-Expected-Stream", &PublishHeaders::expected_stream},
    {"Nats-Incr", &PublishHeaders::increment},
    {"Nats-Marker-Reason", &PublishHeaders::marker_reason},
    {"Nats-Msg-Id", &PublishHeaders::message_id},
    {"Nats-Required-Api-Level", &PublishHeaders::required_api_level},
    {"Nats-Rollup", &PublishHeaders::rollup},
    {"Nats-Schedule", &PublishHeaders::schedule},
    {"Nats-Schedule-Next", &PublishHeaders::schedule_next},
    {"Nats-Scheduler", &PublishHeaders::scheduler},
    {"Nats-Stream-Source", &PublishHeaders::stream_source},
    {"Nats-TTL", &PublishHeaders::time_to_live},
}};

}  // namespace

PublishHeaders read_publish_headers(std::string_view block) {
  PublishHeaders headers;
  std::uint32_t seen = 0;
  std::string_view mqtt_id;
  for_each_header(block, [&](std::string_view name, std::string_view value) {
    const auto found = std::lower_bound(
        known_headers.begin(), known_headers.end(), name,
        [](const Known& known, std::string_view wanted) { return known.name < wanted; });
    if (found != known_headers.end() && found->name == name) {
      const std::uint32_t bit = 1U << (found - known_headers.begin());
      if ((seen & bit) == 0) {
        seen |= bit;
        headers.*found->place = value;
      }
    } else if (name == mqtt_id_header) {
      mqtt_id = value;
    }
    return true;
  });
  if (!mqtt_id.empty() && headers.message_id.empty()) {
    headers.message_id = mqtt_id;
    headers.is_mqtt_id = true;
  }
  return headers;
}

std::string replace_header(std::string_view block, std::string_view name, std::string_view value) {
  std::string replaced(block.substr(0, block.find("\r\n") + 2));
  for_each_header(block, [&](std::string_view each, std::string_view other) {
    if (each != name) {
      replaced.append(each).append(": ").append(other).append("\r\n");
    }
    return true;
  });
  return replaced.append(name).append(": ").append(value).append("\r\n\r\n");
}

}  // namespace rubus
