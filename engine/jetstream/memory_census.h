// MemoryCensus: charges the state of streams, consumers and metadata to the memory budget.
//
// It recounts after writes instead of following every change, which keeps the accounting off the
// path of a message. The interval grows with the amount of state, so its share of CPU time is
// constant. Between counts, whatever can grow quickly adds to the charge directly.
#pragma once

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

class MemoryCensus {
 public:
  MemoryCensus(JetStreamContext& context, const StreamTable& streams)
      : context_(context), streams_(streams) {}

  void end_round();
  Instant wake_at() const { return final_count_at_; }

  void count();
  // Of all streams, at the last count.
  std::uint64_t page_count() const { return page_count_; }

 private:
  JetStreamContext& context_;
  const StreamTable& streams_;
  std::uint64_t page_count_ = 0;
  Instant next_count_at_;
  // A follower applies entries some time after it wrote them.
  Instant final_count_at_ = Instant();
  Instant warn_at_;
};

}  // namespace rubus
