// DrivenShard: the one driver of a DurableShard outside production. It collects a batch of inputs,
// steps the shard, and shows what waits to be sent.
//
// Its owner decides when the outputs are obeyed: ShardShell over simulated wires, ShardHarness at
// once, a fuzz target as its input says, and a benchmark with the next step. Once its vectors have
// grown it allocates nothing, so benchmarks count only the engine's allocations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/durable_shard.h"

namespace rubus::sim {

class DrivenShard {
 public:
  static constexpr WallTime usual_start{1'700'000'000'000'000'000};

  DrivenShard(const Options& options, std::uint64_t seed, WallTime started = usual_start)
      : shard_(options, seed, started), views_(16) {}

  DurableShard& shard() { return shard_; }
  const DurableShard& shard() const { return shard_; }
  const Output& output() const { return output_; }  // of the last step

  void add(Input input) { inputs_.push_back(std::move(input)); }
  void receive(ConnectionId from, std::string_view bytes) {
    add(BytesReceived{from, Slice::copy_of(shard_.blocks(), bytes)});
  }
  bool has_inputs() const { return !inputs_.empty(); }

  // Steps with the inputs that were added. `now` counts from `usual_start` on the wall clock.
  const Output& step(Instant now, Duration clock_error = {}) {
    step({now, usual_start + Duration{now.nanoseconds} + clock_error, inputs_});
    inputs_.clear();
    return output_;
  }
  void step(const InputBatch& batch) { shard_.step(batch, output_); }

  // The first `most` pieces that wait to leave on a connection; valid until the next call.
  std::span<const ByteView> waiting(ConnectionId connection, std::size_t most = SIZE_MAX) {
    for (;; views_.resize(views_.size() * 4)) {
      const std::size_t size = most < views_.size() ? most : views_.size();
      const std::size_t count = shard_.gather(connection, std::span(views_).first(size));
      if (count < size || count == most) {
        return std::span(views_).first(count);
      }
    }
  }

 private:
  DurableShard shard_;  // first: its pool outlives the slices in the other members
  Output output_;
  std::vector<Input> inputs_;
  std::vector<ByteView> views_;
};

}  // namespace rubus::sim
