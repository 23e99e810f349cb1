// LogRepair: decides when a log that may lack reported entries has them again (CTRL, FAST '18).
//
// That is when it has everything that the leader had when this process asked. What the member
// acknowledged to that leader lies below that index. The leader also has all entries committed
// earlier, because a quorum of whole logs elected it. The ticket excludes replies to earlier runs.
#pragma once

#include "engine/raft/raft_state.h"

namespace rubus {

class LogRepair {
 public:
  explicit LogRepair(RaftState& state) : state_(state) {}

  void begin() { ticket_ = state_.random.next(); }
  void restart() { target_ = 0; }
  Instant due_at(MemberId leader) const {
    const bool must_ask = state_.needs_repair() && leader.value != 0 && target_ == 0;
    return must_ask ? asked_at_ + state_.context.settings.retry_interval : Instant::never();
  }
  void on_time(MemberId leader) {
    if (state_.context.now >= due_at(leader)) {
      asked_at_ = state_.context.now;
      state_.send(leader, RepairRequest{ticket_});
    }
  }
  void on(const RepairReply& reply) { target_ = reply.last; }
  std::uint64_t ticket() const { return ticket_; }
  // The log is durable and equals the leader's up to `index`. Returns true if that repairs it.
  bool finish(std::uint64_t index) {
    if (!state_.needs_repair() || target_ == 0 || index < target_ || !state_.is_vote_durable()) {
      return false;
    }
    state_.mark_repaired();
    return true;
  }

 private:
  RaftState& state_;
  std::uint64_t ticket_ = 0;
  std::uint64_t target_ = 0;  // 0: the current leader has not answered
  Instant asked_at_;
};

}  // namespace rubus
