// CapacityEstimate: how many bytes the store's files can occupy in total.
//
// That is the file system's free space plus the store's own size at the same moment. The moment is
// uncertain: files change while the question is under way, and SeaweedFS answers from a cache. So a
// measurement only bounds the capacity, by the store's smallest and largest recent size, and the
// estimate moves no further than those bounds require.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/base/time.h"

namespace rubus {

class CapacityEstimate {
 public:
  // `staleness`: how old the file system's answer can be.
  explicit CapacityEstimate(Duration staleness) : staleness_(staleness) {}

  void note_size(std::uint64_t bytes) {
    recent_ = {std::min(recent_.least, bytes), std::max(recent_.most, bytes)};
  }
  void begin_measurement(Instant now, std::uint64_t size) {
    if (now >= recent_since_ + staleness_) {
      earlier_ = staleness_ == Duration() ? Range() : recent_;
      recent_ = {size, size};
      recent_since_ = now;
    }
    note_size(size);
  }
  void end_measurement(std::uint64_t free_bytes) {
    const std::uint64_t free = std::min(free_bytes, unlimited);
    bytes_ = std::clamp(bytes_, free + std::min(earlier_.least, recent_.least),
                        free + std::max(earlier_.most, recent_.most));
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr std::uint64_t unlimited = std::uint64_t{1} << 60U;

  struct Range {
    std::uint64_t least = unlimited;
    std::uint64_t most = 0;
  };

  Duration staleness_;
  Range earlier_;
  Range recent_;
  Instant recent_since_;
  std::uint64_t bytes_ = unlimited;  // until the first measurement
};

}  // namespace rubus
