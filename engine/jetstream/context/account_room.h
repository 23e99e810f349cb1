// Whether an account and this server take some more bytes of messages: what no stream can decide
// alone.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/seam/options.h"
#include "engine/stream/api_error.h"

namespace rubus {

// By how much `added` bytes can grow a stream. At `max_bytes` old messages make way for new ones.
inline std::uint64_t growth_of(const StreamConfig& config, std::uint64_t stored,
                               std::uint64_t added) {
  if (config.max_bytes <= 0) {
    return added;
  }
  const auto limit = static_cast<std::uint64_t>(config.max_bytes);
  return std::min(added, limit - std::min(limit, stored));
}

inline std::optional<ApiError> judge_room(const JetStreamContext& context,
                                          const AccountStreams& streams, const StreamConfig& config,
                                          std::uint64_t bytes) {
  if (!streams.is_enabled) {
    return api_errors::not_enabled_for_account;
  }
  const bool is_file = config.storage == StorageKind::file;
  const JetstreamOptions& server = context.step.options->jetstream;
  const auto exceeds = [is_file, bytes](const StoredBytes& stored, std::int64_t most_in_memory,
                                        std::int64_t most_in_files) {
    const std::int64_t most = is_file ? most_in_files : most_in_memory;
    return most >= 0 &&
           (is_file ? stored.file : stored.memory) + bytes > static_cast<std::uint64_t>(most);
  };
  const StoredBytes in_cluster{streams.stored.memory + streams.remote.stored.memory,
                               streams.stored.file + streams.remote.stored.file};
  if (exceeds(in_cluster, streams.limits.max_memory, streams.limits.max_file)) {
    return api_errors::account_resources_exceeded;
  }
  if (!streams.tiers.empty()) [[unlikely]] {
    // A tier's limit counts each message once.
    const AccountJetstream* const limits = streams.find_tier(config.replicas);
    const std::size_t index = AccountStreams::tier_index(config.replicas);
    const TierUsage& used = streams.tier_usage[index];
    const StoredBytes once{
        std::max(used.stored.memory,
                 (used.stored.memory + used.remote.stored.memory) / (index + 1)),
        std::max(used.stored.file, (used.stored.file + used.remote.stored.file) / (index + 1))};
    if (limits == nullptr) {
      return api_errors::no_tier;
    }
    if (exceeds(once, limits->max_memory, limits->max_file)) {
      return api_errors::account_resources_exceeded;
    }
  }
  if (exceeds(context.stored, server.max_memory_bytes, server.max_file_bytes)) {
    return api_errors::insufficient_resources;
  }
  return std::nullopt;
}

}  // namespace rubus
