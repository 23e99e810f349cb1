#include "storage/memory_log.h"

#include <algorithm>
#include <iterator>

namespace rubus {

namespace {

constexpr std::uint64_t payloads_freed_at_once = 256;

}  // namespace

void MemoryLog::add(BlockPool& pool, std::uint64_t sequence, std::string_view text,
                    std::string_view body) {
  pool_ = &pool;
  hidden_.remove(sequence, sequence);
  std::string& bytes = messages_.emplace_hint(messages_.end(), sequence, std::string())->second;
  bytes.reserve(text.size() + body.size());
  bytes.assign(text).append(body);
}

void MemoryLog::drop(std::uint64_t first, std::uint64_t last) {
  if (const std::uint64_t next = free_some(first, last); next != 0) {
    hidden_.add(next, std::min(last, messages_.rbegin()->first));
  }
}

std::uint64_t MemoryLog::free_some(std::uint64_t first, std::uint64_t last) {
  const auto is_in_range = [&](auto at) { return at != messages_.end() && at->first <= last; };
  const auto begin = messages_.lower_bound(first);
  auto end = begin;
  for (std::uint64_t left = payloads_freed_at_once; left > 0 && is_in_range(end); --left) {
    ++end;
  }
  const std::uint64_t next = is_in_range(end) ? end->first : 0;
  messages_.erase(begin, end);
  return next;
}

void MemoryLog::sweep(WorkBudget& work) {
  constexpr std::uint64_t work_per_payload = 4;
  while (needs_sweep() && !work.is_spent()) {
    const std::uint64_t first = hidden_.next_present(0);
    const std::uint64_t last = hidden_.next_missing(first) - 1;
    const std::uint64_t next = free_some(first, last);
    hidden_.remove(first, next == 0 ? last : next - 1);
    work.charge(payloads_freed_at_once * work_per_payload);
  }
}

auto MemoryLog::skip_hidden(Messages::const_iterator at) const -> Messages::const_iterator {
  while (at != messages_.end() && hidden_.has(at->first)) {
    at = messages_.lower_bound(hidden_.next_missing(at->first));
  }
  return at;
}

void MemoryLog::read(const ReadMessages& wish, MessagesRead& answer) const {
  std::size_t bytes = 0;
  const auto first = skip_hidden(messages_.lower_bound(wish.first));
  auto end = first;
  for (; end != messages_.end() && end->first <= wish.last &&
         (end == first || bytes + end->second.size() <= wish.bytes_max);
       end = skip_hidden(std::next(end))) {
    bytes += end->second.size();
  }
  if (end == first) {
    return;
  }
  Block* const block = pool_->take(bytes);
  const Slice copy = Slice::adopt(block, 0, bytes);
  std::size_t offset = 0;
  for (auto each = first; each != end; each = skip_hidden(std::next(each))) {
    std::copy(each->second.begin(), each->second.end(), block->bytes() + offset);
    answer.messages.push_back({each->first, copy.part(offset, each->second.size())});
    offset += each->second.size();
  }
}

}  // namespace rubus
