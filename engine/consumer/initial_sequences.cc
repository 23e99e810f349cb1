#include "engine/consumer/initial_sequences.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

InitialSequences::InitialSequences(std::span<const std::uint64_t> ascending)
    : size_(ascending.size()) {
  constexpr std::size_t chunk_size = 128;
  chunks_.reserve((ascending.size() + chunk_size - 1) / chunk_size);
  while (!ascending.empty()) {
    const auto part = ascending.last(std::min(ascending.size(), chunk_size));
    ascending = ascending.first(ascending.size() - part.size());
    std::string gaps;
    PackWriter writer(gaps);
    for (std::size_t at = 1; at < part.size(); ++at) {
      writer.number(part[at] - part[at - 1]);
    }
    gap_bytes_ += gaps.size();
    chunks_.push_back({part.front(), gaps});  // the copy has no spare capacity
  }
}

void InitialSequences::pop_front() {
  ensure(!empty(), "a sequence is left");
  --size_;
  Chunk& chunk = chunks_.back();
  if (!chunk.gaps.empty()) {
    PackReader gaps(chunk.gaps);
    chunk.first += gaps.number();
    const std::size_t length = chunk.gaps.size() - gaps.rest().size();
    chunk.gaps.erase(0, length);
    gap_bytes_ -= length;
    return;
  }
  chunks_.pop_back();
  if (chunks_.size() * 2 <= chunks_.capacity()) {
    chunks_.shrink_to_fit();
  }
}

bool InitialSequences::search(std::uint64_t sequence) const {
  const auto chunk = std::ranges::partition_point(
      chunks_, [sequence](const Chunk& each) { return each.first > sequence; });
  if (chunk == chunks_.end()) {
    return false;
  }
  std::uint64_t at = chunk->first;
  for (PackReader gaps(chunk->gaps); at < sequence && !gaps.is_done();) {
    at += gaps.number();
  }
  return at == sequence;
}

std::uint64_t InitialSequences::memory_bytes() const {
  constexpr std::uint64_t chunk_overhead = 96;
  return gap_bytes_ + chunks_.size() * chunk_overhead;
}

}  // namespace rubus
