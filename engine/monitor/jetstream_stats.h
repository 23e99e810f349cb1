// What all streams of this server keep together, and what they may: the parts that varz, statsz and
// jsz share.
//
// Configuration, limits and numbers as nats-server tells them; limits that nobody configured are
// left out, as there.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/jetstream/jetstream.h"
#include "engine/monitor/meta_group.h"
#include "engine/text/json_writer.h"

namespace rubus {

// Numbers of one account, or of all.
struct StreamUsage {
  std::uint64_t memory = 0;  // bytes of messages
  std::uint64_t file = 0;
  std::uint64_t reserved_memory = 0;
  std::uint64_t reserved_file = 0;
  std::uint64_t accounts = 0;
  std::uint64_t shared_groups = 0;
  std::uint64_t requests = 0;
  std::uint64_t refusals = 0;
  std::uint64_t streams = 0;
  std::uint64_t consumers = 0;
  std::uint64_t messages = 0;
  std::uint64_t streams_led = 0;  // by this server
  std::uint64_t consumers_led = 0;
};

StreamUsage all_streams(const JetStream& jetstream);
// The account may have streams.
bool has_jetstream(const JetStream& jetstream, std::string_view account);

// Members of the open object.
void write_usage(JsonWriter& json, const StreamUsage& usage, int api_level);
void write_jetstream_config(JsonWriter& json, const JetstreamOptions& options,
                            bool shows_directory);
void write_jetstream_limits(JsonWriter& json, const JetstreamLimits& limits);

// {config, stats, meta, limits}, or an empty object without JetStream. Heartbeats say less.
void write_jetstream(JsonWriter& json, const JetStream& jetstream, const JetstreamOptions& options,
                     MetaForm form);

}  // namespace rubus
