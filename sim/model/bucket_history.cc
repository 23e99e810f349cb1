#include "sim/model/bucket_history.h"

#include <algorithm>
#include <set>

namespace rubus::sim {

std::uint64_t BucketHistory::put(std::uint64_t key) {
  messages_.push_back({key, ++state_});
  std::vector<std::uint64_t>& values = live_[key];
  values.push_back(last_sequence());
  if (values.size() > values_per_key_) {
    take(values.front());
  }
  return last_sequence();
}

void BucketHistory::take(std::uint64_t sequence) {
  Message& message = messages_.at(sequence - 1);
  message.removed = std::min(message.removed, state_);
  std::erase(live_[message.key], sequence);
}

void BucketHistory::remove(std::uint64_t sequence) {
  ++state_;
  take(sequence);
}

void BucketHistory::purge(std::uint64_t divisor, std::uint64_t remainder) {
  ++state_;
  for (auto& [key, values] : live_) {
    while (key % divisor == remainder && !values.empty()) {
      take(values.back());
    }
  }
}

BucketAnswer BucketHistory::answer(const BucketRead& read, std::uint64_t state) const {
  using Kind = BucketRead::Kind;
  BucketAnswer result;
  std::set<std::uint64_t> keys;
  const std::uint64_t first = std::max<std::uint64_t>(read.from, 1);
  const std::uint64_t last = read.kind == Kind::exact ? read.from : read.up_to;
  for (std::uint64_t at = std::min(last, last_sequence()); at >= first; --at) {
    const Message& message = messages_[at - 1];
    if (message.stored <= state && state < message.removed &&
        message.key % read.divisor == read.remainder &&
        (read.kind != Kind::last_of_each || keys.insert(message.key).second)) {
      result.sequences.push_back(at);
    }
  }
  if (read.kind != Kind::last) {
    std::ranges::reverse(result.sequences);
  }
  if (read.kind != Kind::last_of_each && result.sequences.size() > read.batch) {
    result.pending = read.kind == Kind::batch ? result.sequences.size() - read.batch : 0;
    result.sequences.resize(read.batch);
  }
  return result;
}

std::optional<std::uint64_t> BucketHistory::explain(const BucketRead& read,
                                                    const BucketAnswer& given,
                                                    std::uint64_t first) const {
  for (const std::uint64_t sequence : given.sequences) {
    first = std::max(first, messages_.at(sequence - 1).stored);
  }
  for (; first <= state_; ++first) {
    if (answer(read, first) == given) {
      return first;
    }
  }
  return std::nullopt;
}

}  // namespace rubus::sim
