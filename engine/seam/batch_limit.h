// BatchLimit: how many received bytes a shell may give the next step. See ADR 139.
//
// A byte of a tiny stream message costs a hundred times more than one of a large core message, so
// the limit follows the time that the engine took for the last large batch.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "engine/base/time.h"

namespace rubus {

class BatchLimit {
 public:
  static constexpr std::size_t bytes_min = std::size_t{16} << 10U;
  static constexpr std::size_t bytes_usual = std::size_t{64} << 10U;
  static constexpr std::size_t bytes_max = std::size_t{1} << 20U;

  std::size_t bytes() const { return bytes_; }
  // Routes and sibling shards carry the traffic of many clients, and heartbeats.
  std::size_t peer_read_bytes() const { return std::max(bytes_, bytes_usual); }

  void on_step(Instant now, std::size_t received_bytes, Duration engine_time) {
    constexpr std::uint64_t target_ns = 2'000'000;
    constexpr Duration remembered_for = milliseconds(200);
    if (received_bytes >= bytes_min) {
      const auto time_ns = static_cast<std::uint64_t>(engine_time.nanoseconds) + 1;
      const std::size_t fitting = std::bit_floor(received_bytes * target_ns / time_ns);
      bytes_ = std::clamp(fitting, bytes_min, std::min(bytes_ * 2, bytes_max));
      measured_at_ = now;
    } else if (now > measured_at_ + remembered_for) {
      bytes_ = bytes_usual;
    }
  }

 private:
  std::size_t bytes_ = bytes_usual;
  Instant measured_at_;
};

}  // namespace rubus
