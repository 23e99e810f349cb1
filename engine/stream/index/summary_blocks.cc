#include "engine/stream/index/summary_blocks.h"

#include <utility>

namespace rubus {

std::string encode_summary_block(const PageSet& pages, std::uint64_t block) {
  std::string bytes;
  PackWriter writer(bytes);
  std::uint64_t end = block * summary_block_sequences;
  WallTime time;
  for (auto at = pages.all().lower_bound(end);
       at != pages.all().end() && at->first / summary_block_sequences == block; ++at) {
    if (const MessagePage& page = at->second; page.flags().is_in_block) {
      writer.number(at->first - end);
      page.write_dense_summary(writer, time);
      end = at->first + page.row_count();
      time = page.last_time();
    }
  }
  return bytes;
}

SummaryBlockReader::SummaryBlockReader(std::span<const CheckpointPart> blocks,
                                       std::uint64_t first_key)
    : blocks_(blocks), first_key_(first_key) {
  read_next();
}

MessagePage SummaryBlockReader::take() {
  MessagePage page = std::exchange(page_, {});
  read_next();
  return page;
}

void SummaryBlockReader::read_next() {
  first_ = 0;
  for (; reader_.is_done() && !blocks_.empty(); blocks_ = blocks_.subspan(1)) {
    reader_ = PackReader(blocks_.front().bytes);
    end_ = (blocks_.front().key - first_key_) * summary_block_sequences;
    time_ = {};
  }
  if (reader_.rest().empty()) {
    return;
  }
  const std::uint64_t first = end_ + reader_.number();
  if (first == 0 || !page_.read_dense_summary(reader_, time_)) {
    reader_.fail();
    return;
  }
  page_.flags().is_in_block = true;
  first_ = first;
  end_ = first + page_.row_count();
  time_ = page_.last_time();
}

}  // namespace rubus
