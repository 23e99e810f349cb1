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

struct ConsumerConfig {
  std::string durable_name;  // empty: ephemeral
  std::string name;          // as sent or from the subject; empty: one was made up
  std::string description;
  DeliverPolicy deliver_policy = DeliverPolicy::all;
  std::uint64_t start_sequence = 0;
  std::optional<WallTime> start_time;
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

  bool is_push() const { return !deliver_subject.empty(); }
  // Exempt from consumer limits and from the rules of work queues.
  bool feeds_stream() const { return is_direct || is_sourcing; }
  bool has_cumulative_acks() const {
    return ack_policy == AckPolicy::all || ack_policy == AckPolicy::flow_control;
  }

  friend bool operator==(const ConsumerConfig&, const ConsumerConfig&) = default;
};

}  // namespace rubus
