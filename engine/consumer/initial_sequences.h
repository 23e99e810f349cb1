// InitialSequences: the messages that a last_per_subject consumer has yet to deliver before it
// follows the stream.
//
// A bucket's watcher starts with one for each key, so they are stored as differences, in under two
// bytes each when they lie close together. Memory is released as they are delivered.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/base/packed.h"

namespace rubus {

class InitialSequences {
 public:
  static constexpr std::uint64_t typical_bytes_each = 2;

  InitialSequences() = default;
  explicit InitialSequences(std::span<const std::uint64_t> ascending);

  bool empty() const { return size_ == 0; }
  std::uint64_t size() const { return size_; }
  std::uint64_t front() const { return chunks_.back().first; }
  void pop_front();
  bool contains(std::uint64_t sequence) const { return !empty() && search(sequence); }
  // In ascending order.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (auto chunk = chunks_.rbegin(); chunk != chunks_.rend(); ++chunk) {
      std::uint64_t sequence = chunk->first;
      visit(sequence);
      for (PackReader gaps(chunk->gaps); !gaps.is_done();) {
        sequence += gaps.number();
        visit(sequence);
      }
    }
  }
  std::uint64_t memory_bytes() const;

 private:
  struct Chunk {
    std::uint64_t first = 0;
    std::string gaps;  // from each sequence to the next
  };

  bool search(std::uint64_t sequence) const;

  std::vector<Chunk> chunks_;  // the lowest sequences last
  std::uint64_t size_ = 0;
  std::uint64_t gap_bytes_ = 0;
};

}  // namespace rubus
