#include "storage/memory_log.h"

#include <algorithm>

namespace rubus {

void MemoryLog::add(BlockPool& pool, std::uint64_t sequence, std::string_view text,
                    std::string_view body) {
  pool_ = &pool;
  std::string& bytes = messages_.emplace_hint(messages_.end(), sequence, std::string())->second;
  bytes.reserve(text.size() + body.size());
  bytes.assign(text).append(body);
}

void MemoryLog::drop(std::uint64_t first, std::uint64_t last) {
  messages_.erase(messages_.lower_bound(first), messages_.upper_bound(last));
}

void MemoryLog::read(const ReadMessages& wish, MessagesRead& answer) const {
  std::size_t bytes = 0;
  const auto first = messages_.lower_bound(wish.first);
  auto end = first;
  for (; end != messages_.end() && end->first <= wish.last &&
         (end == first || bytes + end->second.size() <= wish.bytes_max);
       ++end) {
    bytes += end->second.size();
  }
  if (end == first) {
    return;
  }
  Block* const block = pool_->take(bytes);
  const Slice copy = Slice::adopt(block, 0, bytes);
  std::size_t offset = 0;
  for (auto each = first; each != end; ++each) {
    std::copy(each->second.begin(), each->second.end(), block->bytes() + offset);
    answer.messages.push_back({each->first, copy.part(offset, each->second.size())});
    offset += each->second.size();
  }
}

}  // namespace rubus
