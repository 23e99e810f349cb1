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

// The part of each reported usage that a restore disregards (ADR 172).
struct UncountedBytes {
  std::uint64_t account = 0;
  std::uint64_t tier = 0;
  std::uint64_t server = 0;
};

inline bool exceeds_storage(const StoredBytes& stored, std::uint64_t uncounted, StorageKind kind,
                            std::uint64_t bytes, std::int64_t most_in_memory,
                            std::int64_t most_in_files) {
  const bool is_file = kind == StorageKind::file;
  const std::int64_t most = is_file ? most_in_files : most_in_memory;
  const std::uint64_t used = is_file ? stored.file : stored.memory;
  return most >= 0 && used - std::min(used, uncounted) + bytes > static_cast<std::uint64_t>(most);
}

// A tier's limit counts each message once. Null: the bytes fit.
[[gnu::noinline]] inline const ApiErrorKind* check_tier(const AccountStreams& streams,
                                                        const StreamConfig& config,
                                                        std::uint64_t bytes,
                                                        std::uint64_t uncounted) {
  const AccountJetstream* const limits = streams.find_tier(config.replicas);
  const std::size_t index = AccountStreams::tier_index(config.replicas);
  const TierUsage& used = streams.tier_usage[index];
  const StoredBytes once{
      std::max(used.stored.memory, (used.stored.memory + used.remote.stored.memory) / (index + 1)),
      std::max(used.stored.file, (used.stored.file + used.remote.stored.file) / (index + 1))};
  if (limits == nullptr) {
    return &api_errors::no_tier;
  }
  return exceeds_storage(once, uncounted, config.storage, bytes, limits->max_memory,
                         limits->max_file)
             ? &api_errors::account_resources_exceeded
             : nullptr;
}

[[gnu::always_inline]] inline std::optional<ApiError> judge_room(const JetStreamContext& context,
                                                                 const AccountStreams& streams,
                                                                 const StreamConfig& config,
                                                                 std::uint64_t bytes,
                                                                 UncountedBytes uncounted = {}) {
  if (!streams.is_enabled) {
    return api_errors::not_enabled_for_account;
  }
  const StoredBytes in_cluster{streams.stored.memory + streams.remote.stored.memory,
                               streams.stored.file + streams.remote.stored.file};
  if (exceeds_storage(in_cluster, uncounted.account, config.storage, bytes,
                      streams.limits.max_memory, streams.limits.max_file)) {
    return api_errors::account_resources_exceeded;
  }
  if (const ApiErrorKind* const error =
          streams.tiers.empty() ? nullptr : check_tier(streams, config, bytes, uncounted.tier)) {
    return *error;
  }
  const JetstreamOptions& server = context.step.options->jetstream;
  if (exceeds_storage(context.stored, uncounted.server, config.storage, bytes,
                      server.max_memory_bytes, server.max_file_bytes)) {
    return api_errors::insufficient_resources;
  }
  return std::nullopt;
}

}  // namespace rubus
