// AtomicBatches: messages of publishers who want all of them stored or none.
//
// They wait here, bounded in number and in bytes, until the last one commits them; then the stream
// judges them together. Whoever sends nothing for ten seconds has given up.
// Source: jetstream_api.md section 10 (Nats-Batch-Id).
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/jetstream/host/advisories.h"
#include "engine/stream/api_error.h"
#include "engine/stream/batch_member.h"

namespace rubus {

class MemoryBudget;
class Stream;
struct JetStreamContext;

class AtomicBatches {
 public:
  // Of the messages that wait in one stream.
  static constexpr std::size_t bytes_max = std::size_t{32} << 20U;

  AtomicBatches(JetStreamContext& context, const StreamConfig& config, StreamAdvisories advisories)
      : context_(context), config_(config), advisories_(advisories) {}
  AtomicBatches(const AtomicBatches&) = delete;
  AtomicBatches& operator=(const AtomicBatches&) = delete;
  ~AtomicBatches() { clear(); }

  bool empty() const { return batches_.empty(); }
  // One more message. With an error its batch is over.
  std::optional<ApiError> add(const MessageView& message, const PublishHeaders& headers);
  // Before a commit: checks the members' wildcard conditions in slices. False if it has to wait.
  bool check_conditions(std::string_view id, const Stream& stream);
  // Those of a batch whose end has come, in order.
  std::deque<BatchMember> take(std::string_view id);
  // Ends those whose publisher has given up. When the next one may have.
  Instant look();
  void clear();

 private:
  struct Batch {
    std::deque<BatchMember> members;
    std::uint64_t bytes = 0;
    std::size_t checked = 0;  // members, by check_conditions()
    Instant until;
  };
  using Batches = SortedMap<std::string, std::unique_ptr<Batch>>;

  std::optional<ApiError> admit(const PublishHeaders& headers, std::uint64_t sequence,
                                std::uint64_t bytes) const;
  void end_with_last(Batch& batch);
  // Returns the one behind it.
  Batches::iterator drop(Batches::iterator batch, std::string_view reason);
  void let_go(const Batch& batch);

  JetStreamContext& context_;
  const StreamConfig& config_;
  const StreamAdvisories advisories_;
  Batches batches_;  // by id
  // The latest batches that had to yield to others. Most clients read only the commit's answer.
  std::vector<std::string> displaced_;
};

// Replaces the increments of a batch with the totals that the stream is to store. The totals must
// fit the memory for batches too.
std::optional<ApiError> add_to_counters(const MemoryBudget& memory, const Stream& stream,
                                        std::deque<BatchMember>& members);

}  // namespace rubus
