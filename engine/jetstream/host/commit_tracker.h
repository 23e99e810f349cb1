// CommitTracker: maps the commit index of a log to the last committed message, counts uncommitted
// bytes, and frees payloads once the entries that removed them can no longer be truncated.
#pragma once

#include <cstdint>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/stream_log.h"

namespace rubus {

class CommitTracker {
 public:
  CommitTracker(JetStreamContext& context, const StreamLog& log, ReplicaState& state)
      : context_(context), log_(log), state_(state) {}
  ~CommitTracker();
  CommitTracker(const CommitTracker&) = delete;
  CommitTracker& operator=(const CommitTracker&) = delete;

  std::uint64_t sequence() const { return sequence_; }
  std::uint64_t uncommitted_bytes() const { return log_.written_bytes() - bytes_; }

  // The state contains committed messages only.
  void catch_up() { sequence_ = state_.stream().last_sequence(); }
  void end_round();
  void on_commit(std::uint64_t index);
  // Call after the reads that waited for this commit have been issued.
  void free_payloads(std::uint64_t index);

 private:
  // The end of the log after a round that appended to it.
  struct Round {
    std::uint64_t index = 0;
    std::uint64_t sequence = 0;
    std::uint64_t bytes = 0;  // StreamLog::written_bytes()
    Instant at;
    bool is_awaited = true;  // false: flushed lazily, so its delay says nothing about the disk
  };
  struct DeferredRequest {
    std::uint64_t index = 0;
    StoreWish request;
  };

  void request_after_commit(StoreWish request);

  JetStreamContext& context_;
  const StreamLog& log_;
  ReplicaState& state_;
  SlimDeque<Round> rounds_;  // uncommitted
  SlimDeque<DeferredRequest> deferred_;
  std::uint64_t sequence_ = 0;
  std::uint64_t bytes_ = 0;  // committed
};

}  // namespace rubus
