// NextBatch: the inputs that a shard's loop has collected for its next step, and their limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "engine/seam/batch_limit.h"
#include "engine/seam/input.h"

namespace rubus::io {

class NextBatch {
 public:
  static constexpr std::size_t read_bytes_default = std::size_t{64} << 10U;

  explicit NextBatch(BlockPool& blocks) : blocks_(blocks) {}
  ~NextBatch();
  NextBatch(const NextBatch&) = delete;
  NextBatch& operator=(const NextBatch&) = delete;

  std::vector<Input>& inputs() { return inputs_; }
  bool empty() const { return inputs_.empty(); }
  // True also without an input: ciphertext that completes no record counts as well.
  bool is_full() const { return inputs_.size() >= inputs_max || bytes_ >= limit_.bytes(); }
  std::size_t bytes() const { return bytes_; }
  std::uint64_t number() const { return number_; }  // from 1
  BatchLimit& limit() { return limit_; }
  BlockPool& blocks() { return blocks_; }

  template <class Kind>
  void add(Kind&& input) {
    inputs_.emplace_back(std::forward<Kind>(input));
  }
  void add_first(std::span<const Input> inputs) {
    inputs_.insert(inputs_.begin(), inputs.begin(), inputs.end());
  }
  void count_bytes(std::size_t bytes) { bytes_ += bytes; }
  void on_stepped();

  // The caller passes the block on to add_received() or return_block().
  Block* take_block(std::size_t bytes);
  void return_block(Block* block);
  // The first `bytes` of the block, which may be none.
  void add_received(ConnectionId connection, Block* block, std::size_t bytes);
  void add_copy(ConnectionId connection, std::string_view bytes);

 private:
  static constexpr std::size_t inputs_max = 256;

  BlockPool& blocks_;
  BatchLimit limit_;
  std::vector<Input> inputs_;
  std::size_t bytes_ = 0;
  std::uint64_t number_ = 1;
  Block* spare_block_ = nullptr;  // for the next read of the default size
};

}  // namespace rubus::io
