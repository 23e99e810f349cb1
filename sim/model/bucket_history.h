// BucketHistory: every state that a key-value bucket has had, for a linearizability check of reads.
//
// One writer changes the bucket, so its states are numbered by that writer's operations. A read is
// linearizable if it equals the answer of one state that is no older than any operation or read
// that had finished when it began.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

namespace rubus::sim {

struct BucketRead {
  enum class Kind : std::uint8_t { exact, last, next, batch, last_of_each };

  Kind kind = Kind::last;
  // Selects the keys k with k % divisor == remainder.
  std::uint64_t divisor = 1;
  std::uint64_t remainder = 0;
  std::uint64_t from = 0;  // sequence
  std::uint64_t up_to = std::numeric_limits<std::uint64_t>::max();
  std::size_t batch = 1;
};

struct BucketAnswer {
  std::vector<std::uint64_t> sequences;
  std::uint64_t pending = 0;  // matches after the last one of a batch

  bool operator==(const BucketAnswer&) const = default;
};

class BucketHistory {
 public:
  explicit BucketHistory(std::size_t values_per_key) : values_per_key_(values_per_key) {}

  // The number of the newest state. Each of the next three operations adds one.
  std::uint64_t state() const { return state_; }
  // Returns the sequence.
  std::uint64_t put(std::uint64_t key);
  void remove(std::uint64_t sequence);
  void purge(std::uint64_t divisor, std::uint64_t remainder);

  std::uint64_t last_sequence() const { return messages_.size(); }
  std::uint64_t key_of(std::uint64_t sequence) const { return messages_.at(sequence - 1).key; }
  BucketAnswer answer(const BucketRead& read, std::uint64_t state) const;
  // The oldest state from `first` on that gives this answer.
  std::optional<std::uint64_t> explain(const BucketRead& read, const BucketAnswer& given,
                                       std::uint64_t first) const;

 private:
  struct Message {
    std::uint64_t key = 0;
    std::uint64_t stored = 0;  // the first state that has it
    std::uint64_t removed = std::numeric_limits<std::uint64_t>::max();
  };

  void take(std::uint64_t sequence);

  const std::size_t values_per_key_;
  std::uint64_t state_ = 0;
  std::vector<Message> messages_;                             // by sequence, from 1
  std::map<std::uint64_t, std::vector<std::uint64_t>> live_;  // sequences by key
};

}  // namespace rubus::sim
