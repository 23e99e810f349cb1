// ConsumerConfig: what a consumer shall be, as its owner asked for it and with the defaults filled
// in.
//
// A plain value; it is stored with the consumer and shown by every answer about it.
// Source: jetstream_api.md section 4, in the order of its table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/routing/pattern_set.h"
#include "engine/stream/stream_config.h"

namespace rubus {

enum class DeliverPolicy : std::uint8_t {
  all,
  last,
  new_messages,
  by_start_sequence,
  by_start_time,
  last_per_subject,
};
enum class AckPolicy : std::uint8_t { none, all, explicit_acks, flow_control };
enum class PriorityPolicy : std::uint8_t { none, overflow, pinned_client, prioritized };
enum class ReplayPolicy : std::uint8_t { instant, original };

// What `rubus.*` metadata and policies resolve to. Stored, but never shown as configuration.
struct ConsumerSettings {
  std::string dead_letter;  // a subject; empty: none
  std::string order_by;     // for read_order_tokens(); empty: none

  friend bool operator==(const ConsumerSettings&, const ConsumerSettings&) = default;
};

constexpr Duration ack_wait_default = seconds(30);

struct ConsumerConfig {
  std::string durable_name;  // empty: ephemeral
  std::string name;          // as sent or from the subject; empty: one was made up
  std::string description;
  DeliverPolicy deliver_policy = DeliverPolicy::all;
  std::uint64_t start_sequence = 0;
  std::optional<WallTime> start_time;
  WrittenZone start_zone;
  AckPolicy ack_policy = AckPolicy::none;
  Duration ack_wait;
  std::int64_t max_deliver = -1;
  std::vector<Duration> backoff;
  std::string filter_subject;
  std::vector<std::string> filter_subjects;
  ReplayPolicy replay_policy = ReplayPolicy::instant;
  std::uint64_t rate_limit = 0;  // bits per second; 0: none
  std::string sample_frequency;  // as sent
  std::int64_t max_waiting = 0;
  std::int64_t max_ack_pending = 0;  // -1: no bound
  bool flow_control = false;
  bool headers_only = false;
  std::int64_t max_batch = 0;  // of a pull request; 0: no bound
  Duration max_expires;
  std::int64_t max_bytes = 0;
  std::string deliver_subject;  // empty: pull
  std::string deliver_group;
  Duration idle_heartbeat;
  Duration inactive_threshold;  // 0: never
  std::int32_t replicas = 0;    // 0: as the stream
  bool in_memory = false;
  std::optional<WallTime> pause_until;
  Metadata metadata;
  bool is_direct = false;    // not listed; for a mirror or source
  bool is_sourcing = false;  // reset by each create request; for a mirror or source
  std::vector<std::string> priority_groups;
  PriorityPolicy priority_policy = PriorityPolicy::none;
  Duration priority_timeout;  // of a pin
  ConsumerSettings settings;

  bool is_push() const { return !deliver_subject.empty(); }
  // Exempt from consumer limits and from the rules of work queues.
  bool feeds_stream() const { return is_direct || is_sourcing; }
  // Its client expects it to outlast a restart. Libraries recreate ordered consumers themselves.
  bool is_lasting() const {
    const bool is_ordered = ack_policy == AckPolicy::none && (is_push() || replicas == 1);
    return !durable_name.empty() ||
           (!is_direct && !in_memory && !is_ordered && inactive_threshold >= seconds(60));
  }
  // As client libraries create them to watch or list the keys of a bucket.
  bool is_watcher() const {
    return deliver_policy == DeliverPolicy::last_per_subject && ack_policy == AckPolicy::none &&
           durable_name.empty() && (is_push() || in_memory);
  }
  bool has_filter_of(const ConsumerConfig& other) const {
    return filter_subject == other.filter_subject && filter_subjects == other.filter_subjects;
  }
  bool has_cumulative_acks() const {
    return ack_policy == AckPolicy::all || ack_policy == AckPolicy::flow_control;
  }

  friend bool operator==(const ConsumerConfig&, const ConsumerConfig&) = default;
};

// An estimate of what a configuration adds to the memory of a consumer.
inline std::uint64_t consumer_config_bytes(const ConsumerConfig& config) {
  std::uint64_t bytes = config.description.size() + config.priority_groups.size() * 64 +
                        config.backoff.size() * 32 + config.deliver_subject.size() +
                        config.deliver_group.size() + 3 * config.filter_subject.size() +
                        config.settings.dead_letter.size() + config.settings.order_by.size();
  for (const auto& [key, value] : config.metadata) {
    bytes += 64 + key.size() + value.size();
  }
  const bool has_tree = config.filter_subjects.size() > PatternSet::compared_in_turn_max;
  for (const std::string& filter : config.filter_subjects) {
    bytes += 128 + 2 * filter.size() + (has_tree ? 64 * count_tokens(filter) : 0);
  }
  return bytes;
}

}  // namespace rubus
