// ErasurePacer: limits the copying that erasures cause in an append-only journal. See ADR 22.
//
// Copies share their segment with new messages, so steady erasures would copy the same data without
// end. One rewrite of the store is free. Beyond that, time and each erasure earn a fixed amount.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/base/time.h"

namespace rubus {

class ErasurePacer {
 public:
  static constexpr std::uint64_t bytes_per_second = std::uint64_t{256} << 10U;
  static constexpr std::uint64_t bytes_per_erasure = std::uint64_t{64} << 10U;

  // `erasures` counts all that were ever requested.
  void advance(Instant now, std::uint64_t erasures) {
    const auto added = static_cast<std::int64_t>(erasures - erasures_);
    paid_at_ = std::max(now, paid_at_ - time_for(bytes_per_erasure) * added);
    erasures_ = erasures;
  }
  // Deleted data takes its debt along.
  void limit_debt(Instant now, std::uint64_t bytes) {
    paid_at_ = std::min(paid_at_, now + time_for(bytes));
  }
  void charge(std::uint64_t bytes) { paid_at_ = paid_at_ + time_for(bytes); }
  // When the next segment may be copied, in a store with so many live bytes.
  Instant due_at(std::uint64_t live_bytes) const { return paid_at_ - time_for(live_bytes); }

 private:
  static Duration time_for(std::uint64_t bytes) {
    return milliseconds(static_cast<std::int64_t>(bytes * 1000 / bytes_per_second));
  }

  Instant paid_at_;  // when the copies so far are earned
  std::uint64_t erasures_ = 0;
};

}  // namespace rubus
