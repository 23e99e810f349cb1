// PayloadPin: keeps the payloads of removed messages in the store until a backup has read them, so
// that the backup shows the stream at one point in time. Local to one server. See ADR 45.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/base/sequence_set.h"

namespace rubus {

class PayloadPin {
 public:
  bool is_active() const { return first_ < end_; }
  // Removed from the stream, but not yet dropped from the store.
  const SequenceSet& withheld() const { return withheld_; }
  // Pinned messages that were erased. An erasure does not wait for the backup.
  std::uint64_t erasures() const { return erasures_; }

  void begin(std::uint64_t first, std::uint64_t end) {
    ensure(!is_active(), "a stream has one backup at a time");
    first_ = first;
    end_ = end;
    erasures_ = 0;
  }
  void on_erased(std::uint64_t sequence) {
    erasures_ += sequence >= first_ && sequence < end_ ? 1U : 0U;
  }

  // Calls `drop(first, last)` for the parts of the range that are not pinned.
  template <class Drop>
  void on_removed(std::uint64_t first, std::uint64_t last, const Drop& drop) {
    if (!is_active() || last < first_ || first >= end_) [[likely]] {
      drop(first, last);
      return;
    }
    if (first < first_) {
      drop(first, first_ - 1);
    }
    withheld_.add(std::max(first, first_), std::min(last, end_ - 1));
    if (last >= end_) {
      drop(end_, last);
    }
  }

  // Unpins the sequences below `next`.
  template <class Drop>
  void advance(std::uint64_t next, const Drop& drop) {
    for (const auto& [first, last] : withheld_.ranges()) {
      if (first >= next) {
        break;
      }
      drop(first, std::min(last, next - 1));
    }
    withheld_.remove(0, next - 1);
    first_ = std::max(first_, next);
  }

 private:
  std::uint64_t first_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t erasures_ = 0;
  SequenceSet withheld_;
};

}  // namespace rubus
