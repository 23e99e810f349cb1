// Summary blocks: checkpoint parts that hold the summaries of the dense pages in a range of
// sequences. A start then reads one part for 256 pages. See ADR 84, and storage/format.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "engine/base/packed.h"
#include "engine/seam/store.h"
#include "engine/stream/index/page_set.h"

namespace rubus {

constexpr std::uint64_t summary_block_sequences = std::uint64_t{1} << 18U;

// Of the pages that begin in the block's range and are flagged for it. Empty if there is none.
std::string encode_summary_block(const PageSet& pages, std::uint64_t block);

// Decodes the pages of several blocks in ascending order, one at a time.
class SummaryBlockReader {
 public:
  // `blocks` are sorted, and the key of each is `first_key` plus its number.
  SummaryBlockReader(std::span<const CheckpointPart> blocks, std::uint64_t first_key);

  // The first sequence of the next page; 0 if there is none.
  std::uint64_t first() const { return first_; }
  MessagePage take();
  // True if all pages were taken, and none was malformed.
  bool is_done() const { return first_ == 0 && reader_.is_done(); }

 private:
  void read_next();

  std::span<const CheckpointPart> blocks_;
  const std::uint64_t first_key_;
  PackReader reader_{{}};
  std::uint64_t first_ = 0;
  MessagePage page_;
  // Of the page before, in the same block.
  std::uint64_t end_ = 0;
  WallTime time_;
};

}  // namespace rubus
