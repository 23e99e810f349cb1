// MemoryCensus: charges the state of streams, consumers and metadata to the memory budget, and
// finds what each of its users holds.
//
// It recounts after writes instead of following every change, which keeps the accounting off the
// path of a message. The interval grows with the amount of state, so its share of CPU time is
// constant. Between counts, whatever can grow quickly adds to the charge directly.
#pragma once

#include <string>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

class MemoryCensus {
 public:
  MemoryCensus(JetStreamContext& context, const StreamTable& streams)
      : context_(context), streams_(streams) {}

  void end_round();
  Instant wake_at() const { return is_counting_ ? Instant::never() : final_count_at_; }

  // In one step, for the rare decision to stop serving a stream.
  void count();
  // Of all streams, at the last count.
  std::uint64_t page_count() const { return page_count_; }

 private:
  // The sums so far within one stream.
  struct Partial {
    std::string consumer;  // the last one that is counted
    std::uint64_t consumer_bytes = 0;
    std::uint64_t page = 0;  // the first one that is not
    std::uint64_t page_bytes = 0;
  };
  // A count in progress.
  struct Pass {
    MemoryCount count;
    std::uint64_t unlisted_bytes = 0;
    std::uint64_t pages = 0;
    std::uint64_t work = 0;
    std::uint32_t stream = 0;  // streams with lower numbers are counted
    Partial partial;           // of that stream
  };

  // These two return false if the budget ran out first.
  bool advance(WorkBudget& work);
  bool count_consumers(const StreamHost& host, WorkBudget& work);
  void count_stream(const StreamHost& host);
  void finish();
  void run_slice();

  JetStreamContext& context_;
  const StreamTable& streams_;
  SliceQueue::Job job_{context_.step.slices, [this] { run_slice(); }};
  Pass pass_;
  bool is_counting_ = false;
  std::uint64_t page_count_ = 0;
  Instant next_count_at_;
  // A follower applies entries some time after it wrote them.
  Instant final_count_at_ = Instant();
};

}  // namespace rubus
