// StreamTrimmer: on the leader, carries out a stream's trims as a series of small entries, between
// which the stream serves its clients. See ADR 132.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/stream/trim/trim_search.h"

namespace rubus {

class PublishAdmission;

class StreamTrimmer {
 public:
  StreamTrimmer(StepContext& step, StreamReplica& replica, const PublishAdmission& admission)
      : step_(step), replica_(replica), admission_(admission) {}

  // False if there is no trim, or if it waits for a commit, the stream or the next leader.
  bool can_continue() const;
  bool has_uncommitted_entries() const {
    return !recent_entries_.empty() && recent_entries_.back() > replica_.log().durable();
  }
  void run_slice();

 private:
  StepContext& step_;
  StreamReplica& replica_;
  const PublishAdmission& admission_;
  std::optional<TrimSearch> search_;
  SlimDeque<std::uint64_t> recent_entries_;  // their indexes, oldest first
};

}  // namespace rubus
