// Two checks that keep a failed upload from destroying the stored version of an object.
//
// nats.go sends an object's metadata before its chunks are acknowledged. If one is refused, or
// acknowledged late, it purges the chunks that it has sent, although that metadata may be current.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/base/memory_budget.h"
#include "engine/base/slim_deque.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream.h"

namespace rubus {

// The leader refuses metadata that names missing chunks, if it would replace a stored version or
// follows a refusal.
class ObjectGuard {
 public:
  explicit ObjectGuard(const Stream& stream) : stream_(stream) {}

  void on_refusal(const ApiError& error);
  std::optional<ApiError> check(const MessageView& message);

 private:
  const Stream& stream_;
  std::unique_ptr<ApiError> refusal_;  // the latest since an upload succeeded
};

// The leader refuses to purge the chunks of a version that has just replaced another. Every replica
// notes those versions, but checkpoints omit them.
class RecentOverwrites {
 public:
  RecentOverwrites(const Stream& stream, MemoryBudget& budget)
      : stream_(stream), memory_(budget, MemoryUse::streams) {}

  // Call before a message with a rollup is stored.
  void note(const MessageView& message);
  std::optional<ApiError> check_purge(std::string_view filter, WallTime now) const;

 private:
  struct Version {
    std::uint64_t chunks_subject_hash = 0;
    std::uint64_t metadata_sequence = 0;
    WallTime time;
  };

  const Stream& stream_;
  SlimDeque<Version> versions_;
  MemoryCharge memory_;
};

}  // namespace rubus
