// StreamConfig: what a stream shall be, as its owner asked for it and with the defaults filled in.
//
// A plain value; it is stored with the stream and shown by every answer about it. Fields of
// features that do not exist yet are not here: the reader knows their names and refuses any value
// but their default (stream_config_json.h). Source: jetstream_api.md section 3, in the order of its
// table.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/time.h"

namespace rubus {

enum class Retention : std::uint8_t { limits, interest, workqueue };
enum class Discard : std::uint8_t { old_messages, new_messages };
enum class StorageKind : std::uint8_t { file, memory };

// The highest sequence that anybody may move a stream to. No count of messages comes to an end
// after it, the journal has room for what follows, and JavaScript still counts exactly.
constexpr std::uint64_t chosen_sequence_max = std::uint64_t{1} << 52U;

// Sorted by key, each once.
using Metadata = std::vector<std::pair<std::string, std::string>>;

enum class Durability : std::uint8_t { fsync, replicated };

constexpr std::string_view name_of(Durability durability) {
  return durability == Durability::replicated ? "replicated" : "fsync";
}

struct Placement {
  std::string cluster;
  std::vector<std::string> tags;
  std::string preferred;

  friend bool operator==(const Placement&, const Placement&) = default;
};

// How messages lie on the disk, in time. Rubus has one way, and takes S2 for wanting it.
enum class Compression : std::uint8_t { none, s2 };

// Bounds for the consumers of a stream; 0: none.
struct ConsumerLimits {
  Duration inactive_threshold;
  std::int64_t max_ack_pending = 0;

  friend bool operator==(const ConsumerLimits&, const ConsumerLimits&) = default;
};

struct TransformConfig {
  std::string source;
  std::string destination;

  friend bool operator==(const TransformConfig&, const TransformConfig&) = default;
};

// The zone in which a time was written. Terraform compares the text that it reads back with its
// own. Configurations that differ only in this are equal.
struct WrittenZone {
  std::int16_t minutes = 0;  // ahead of UTC

  friend bool operator==(WrittenZone, WrittenZone) { return true; }
};

// The origin of a mirror, or one source.
struct SourceConfig {
  std::string name;
  std::uint64_t start_sequence = 0;
  std::optional<WallTime> start_time;
  WrittenZone start_zone;
  std::string filter;
  std::vector<TransformConfig> transforms;
  bool is_external = false;   // in another account or domain, reached by the two prefixes
  bool has_consumer = false;  // the user has created the origin's consumer
  std::string api_prefix;
  std::string deliver_prefix;
  std::string consumer;
  std::string consumer_subject;

  friend bool operator==(const SourceConfig&, const SourceConfig&) = default;
};

struct StreamConfig {
  std::string name;
  std::string description;
  std::vector<std::string> subjects;
  Retention retention = Retention::limits;
  std::int64_t max_consumers = -1;  // here and below: -1 is no bound
  std::int64_t max_messages = -1;
  std::int64_t max_bytes = -1;
  Duration max_age;  // 0: no bound
  std::int64_t max_messages_per_subject = -1;
  std::int32_t max_message_size = -1;
  Discard discard = Discard::old_messages;
  StorageKind storage = StorageKind::file;
  std::int32_t replicas = 1;
  Compression compression = Compression::none;
  bool no_ack = false;
  Duration duplicate_window;
  bool has_placement = false;
  Placement placement;
  std::uint64_t first_sequence = 0;  // 0: 1
  bool allow_direct = false;
  bool discard_new_per_subject = false;
  bool is_sealed = false;
  bool deny_delete = false;
  bool deny_purge = false;
  bool allow_rollup = false;
  ConsumerLimits consumer_limits;
  bool allow_message_ttl = false;
  Duration delete_marker_ttl;
  bool allow_atomic = false;   // batches that are stored whole or not at all
  bool allow_batched = false;  // fast batches
  std::optional<TransformConfig> subject_transform;
  std::optional<TransformConfig> republish;
  bool republish_headers_only = false;
  bool allow_counters = false;
  bool allow_schedules = false;
  bool is_async = false;  // persist_mode: a publish is acknowledged before its fsync
  bool mirror_direct = false;
  std::optional<SourceConfig> mirror;
  std::vector<SourceConfig> sources;
  Metadata metadata;
  // Internal, and only in the stored form: the stream is hidden and enforces no limits (ADR 45).
  bool is_restoring = false;
  // Also only in the stored form: the result of `rubus.durability` and the policies (ADR 85).
  Durability durability = Durability::fsync;

  std::span<const SourceConfig> origins() const {
    return mirror.has_value() ? std::span(&*mirror, 1) : std::span(sources);
  }

  friend bool operator==(const StreamConfig&, const StreamConfig&) = default;
};

}  // namespace rubus
