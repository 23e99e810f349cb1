// MemoryBudget: one limit for all the memory of a shard that clients can make grow.
//
// Buffers are counted exactly, by the block pool. Tables and queues charge an estimate computed
// from their element counts, so that every machine makes the same decisions. See ADR 27.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "engine/base/block.h"

namespace rubus {

enum class MemoryUse : std::uint8_t {
  clients,      // connections and subscriptions
  streams,      // message indexes, subjects, consumer state, memory streams
  message_ids,  // duplicate windows
  queues,       // requests and replies that wait, outside the block pool
  replies,      // reply subjects of service imports and allow_responses
  index_cache,  // index pages that can be read again
};

class MemoryBudget {
 public:
  static constexpr std::uint64_t unlimited = std::uint64_t{1} << 60U;

  explicit MemoryBudget(const BlockPool& pool) : pool_(pool) {}

  void set_limit(std::uint64_t bytes) { limit_ = bytes; }
  std::uint64_t limit() const { return limit_; }
  // The cap of a single queue or cache: a fraction of the limit, and `most` on large machines.
  std::uint64_t share(std::uint64_t divisor, std::uint64_t most) const {
    return std::min(limit_ / divisor, most);
  }

  void charge(MemoryUse use, std::uint64_t bytes) { used_[static_cast<std::size_t>(use)] += bytes; }
  void release(MemoryUse use, std::uint64_t bytes) {
    ensure(bytes <= used(use), "no more memory is released than was charged");
    used_[static_cast<std::size_t>(use)] -= bytes;
  }

  std::uint64_t used(MemoryUse use) const { return used_[static_cast<std::size_t>(use)]; }
  // Memory that drains by itself: messages on their way to a socket, a disk or a follower.
  std::uint64_t buffers() const { return pool_.bytes_in_use() + used(MemoryUse::queues); }
  // Memory that stays until a client or a retention limit removes something.
  std::uint64_t state() const {
    return used(MemoryUse::clients) + used(MemoryUse::streams) + used(MemoryUse::message_ids) +
           used(MemoryUse::replies);
  }
  std::uint64_t used() const { return state() + buffers() + used(MemoryUse::index_cache); }

  // State never takes the whole budget, so that messages can still flow. Streams stop growing
  // first, so that an operator can still connect and purge them.
  bool admits_stream_state(std::uint64_t bytes) const { return state() + bytes <= limit_ / 3 * 2; }
  bool admits_client_state(std::uint64_t bytes) const { return state() + bytes <= limit_ / 4 * 3; }
  // Whether a reply table of this size may grow. One table gets at most half of the common share.
  bool admits_reply(std::uint64_t table_bytes) const {
    return table_bytes + used(MemoryUse::replies) < limit_ / 12;
  }
  // Buffers fill half of what state leaves them: caches and read-ahead shrink.
  bool is_loaded() const { return buffers() > limit_ / 16 && used() + buffers() > limit_; }
  // Senders are slowed down.
  std::uint64_t tight_limit() const { return limit_ / 8 * 7; }
  bool is_tight() const { return buffers() > limit_ / 16 && used() > tight_limit(); }
  // The connections with the largest backlog are closed.
  bool is_exceeded() const { return used() > limit_; }

 private:
  const BlockPool& pool_;
  std::uint64_t limit_ = unlimited;
  std::array<std::uint64_t, 6> used_{};
};

// What one owner has charged; released with it.
class MemoryCharge {
 public:
  MemoryCharge(MemoryBudget& budget, MemoryUse use) : budget_(budget), use_(use) {}
  ~MemoryCharge() { set(0); }
  MemoryCharge(const MemoryCharge&) = delete;
  MemoryCharge& operator=(const MemoryCharge&) = delete;

  std::uint64_t bytes() const { return bytes_; }
  void add(std::uint64_t bytes) { set(bytes_ + bytes); }
  void set(std::uint64_t bytes) {
    budget_.release(use_, bytes_);
    budget_.charge(use_, bytes);
    bytes_ = bytes;
  }

 private:
  MemoryBudget& budget_;
  MemoryUse use_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus
