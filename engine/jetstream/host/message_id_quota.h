// MessageIdQuota: charges one stream's duplicate window to the memory budget, and bounds it.
//
// The ids of all streams share a fifth of the budget. The leader refuses an id beyond that rather
// than forget one early. The ids must fit every replica.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/base/memory_budget.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/stream/stream.h"

namespace rubus {

class MessageIdQuota {
 public:
  MessageIdQuota(StepContext& step, const Account& account, Stream& stream)
      : step_(step),
        account_(account),
        stream_(stream),
        charge_(step.memory, MemoryUse::message_ids) {}

  // Whether messages stamped `time` may add ids that cost `bytes`. Logs refusals.
  bool admits(const StreamLog& log, std::size_t bytes, WallTime time);
  // After the stream has changed.
  void update() {
    if (stream_.message_ids().last_sequence() != last_sequence_) {
      last_sequence_ = stream_.message_ids().last_sequence();
      added_at_ = step_.now;
      expired_at_ = Instant::never();
    }
    charge_.set(stream_.message_ids().bytes());
  }
  // Only a new message removes expired ids, so an idle stream would hold the quota for ever.
  void release_if_idle(const StreamLog& log);

 private:
  std::uint64_t shared_limit() const;

  StepContext& step_;
  const Account& account_;
  Stream& stream_;
  MemoryCharge charge_;
  std::uint64_t last_sequence_ = 0;        // of the newest id
  Instant added_at_;                       // when this replica stored or restored it
  Instant expired_at_ = Instant::never();  // when it found that all ids had expired
  std::uint64_t refused_ = 0;
  Instant next_log_;
};

}  // namespace rubus
