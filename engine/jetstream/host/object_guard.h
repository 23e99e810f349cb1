// Checks that keep a failed upload from leaving an unreadable object.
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

// The object versions of the last minute. Every replica notes them, but checkpoints omit them.
class RecentUploads {
 public:
  RecentUploads(const Stream& stream, MemoryBudget& budget)
      : stream_(stream), memory_(budget, MemoryUse::streams) {}

  // Call before a message with a rollup is stored.
  void note(const MessageView& message);
  // Whether the current metadata of a recent version names these chunks, and all are stored.
  bool is_current(std::string_view chunks_subject, WallTime now) const;
  // The hash of the chunks' subject, if this is the metadata of a recent version.
  std::optional<std::uint64_t> chunks_named_by(std::uint64_t sequence) const;

 private:
  struct Version {
    std::uint64_t chunks_subject_hash = 0;
    std::int64_t chunks = 0;
    std::uint64_t metadata_sequence = 0;
    WallTime time;
  };

  const Stream& stream_;
  SlimDeque<Version> versions_;
  MemoryCharge memory_;
};

// The leader refuses metadata that names missing chunks, and a purge of the chunks that recent
// metadata names.
class ObjectGuard {
 public:
  ObjectGuard(const Stream& stream, const RecentUploads& uploads, MemoryBudget& budget)
      : stream_(stream), uploads_(uploads), memory_(budget, MemoryUse::streams) {}

  void on_leading(WallTime now);
  void on_refusal(const ApiError& error);
  std::optional<ApiError> check_publish(const MessageView& message);
  // A client that reads the metadata and then purges its chunks means it: Gnat replaces that way.
  void on_get(std::uint64_t sequence, std::string_view reply);
  std::optional<ApiError> check_purge(std::string_view filter, std::string_view reply,
                                      WallTime now);

 private:
  bool is_abandoned(std::uint64_t chunks) const;
  void remember(SlimDeque<std::uint64_t>& hashes, std::uint64_t hash);

  const Stream& stream_;
  const RecentUploads& uploads_;
  std::unique_ptr<ApiError> failure_;  // the latest since an upload succeeded
  WallTime counts_all_until_;
  // Hashes of the chunks that clients have lately purged, or tried to mark as deleted. A purge can
  // overtake the rest of its upload. A full bucket refuses the mark, and nats-py then purges
  // anyway.
  SlimDeque<std::uint64_t> abandoned_;
  SlimDeque<std::uint64_t> reads_;  // hashes of chunks and of the client that read their metadata
  MemoryCharge memory_;
};

}  // namespace rubus
