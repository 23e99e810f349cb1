// Streams and consumers as archives and nats-server's store describe them. Configurations stay
// JSON text here; a restore validates them like any request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/archive/delivery_list.h"
#include "engine/base/time.h"

namespace rubus::archive {

// The content of a meta.inf file.
struct Asset {
  std::string name;
  WallTime created;  // 0 if unknown
  std::string config;
};

std::optional<Asset> read_asset(std::string_view json);
std::string stream_metadata(const Asset& stream);
std::string consumer_metadata(const Asset& consumer);

// How far a stream has copied one source.
struct SourceState {
  std::string key;
  std::uint64_t sequence = 0;
  std::string identity;  // of the origin

  friend bool operator==(const SourceState&, const SourceState&) = default;
};
inline constexpr std::size_t source_states_max = 4096;

// The file sources.db.
struct SourcesFile {
  std::uint64_t next_sequence = 0;  // it reflects the stream's messages before this one
  std::vector<SourceState> sources;
};
std::optional<SourcesFile> read_sources_file(std::string_view file);
std::string sources_file(const SourcesFile& content);

// The file sched.db.
struct SchedulesFile {
  std::uint64_t next_sequence = 0;  // it reflects the stream's messages before this one
  std::optional<WallTime> first_due;
};
std::optional<SchedulesFile> read_schedules_file(std::string_view file);

struct StreamState {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  std::uint64_t first_sequence = 0;
  std::uint64_t last_sequence = 0;
  WallTime last_time;
  std::uint64_t consumers = 0;
  std::vector<SourceState> sources = {};

  // Notes that a sequence was used, by a message that may be deleted.
  void extend_to(std::uint64_t sequence, WallTime time);
};

std::optional<StreamState> read_stream_state(std::string_view json);
std::string stream_state_json(const StreamState& state);

struct ConsumerState {
  struct Sequences {
    std::uint64_t consumer = 0;
    std::uint64_t stream = 0;
    friend bool operator==(const Sequences&, const Sequences&) = default;
  };

  Sequences delivered;
  Sequences ack_floor;
  // A message with redeliveries that is not pending reached max_deliver.
  DeliveryList pending;
  DeliveryList redeliveries;

  friend bool operator==(const ConsumerState&, const ConsumerState&) = default;
};

// The file o.dat, which keeps times in whole seconds. `entries_max` limits each of the two lists.
std::optional<ConsumerState> read_consumer_file(std::string_view file, std::size_t entries_max);
std::string consumer_file(const ConsumerState& state);

struct SavedConsumer {
  Asset asset;
  ConsumerState state;

  std::uint64_t memory_bytes() const {
    return 512 + asset.config.size() + state.pending.memory_bytes() +
           state.redeliveries.memory_bytes();
  }
};

// For ConsumerJsonReader. Both add rows to the lists, and return false for invalid text.
bool read_consumer_json(std::string_view json, std::size_t entries_max, SavedConsumer& consumer);
bool read_consumer_state_member(std::string_view key, std::string_view json,
                                std::size_t entries_max, ConsumerState& state);

}  // namespace rubus::archive
