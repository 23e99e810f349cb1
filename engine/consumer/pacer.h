// Pacer: delays a consumer's deliveries for `replay_policy: original` and `rate_limit_bps`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "engine/base/packed.h"
#include "engine/base/time.h"
#include "engine/consumer/consumer_config.h"

namespace rubus {

class Pacer {
 public:
  // `burst_bytes` may be sent at once after an idle period.
  void configure(const ConsumerConfig& config, std::uint64_t burst_bytes) {
    if (!std::exchange(is_configured_, true)) {  // an update must not restart a finished replay
      is_replaying_ = config.replay_policy == ReplayPolicy::original;
    }
    burst_bytes_ = burst_bytes;
    if (bits_per_second_ != config.rate_limit) {
      bits_per_second_ = config.rate_limit;
      paid_until_.reset();
      send_at_.reset();
    }
  }
  // The consumer has caught up, and new messages arrive at their original pace anyway.
  void end_replay() {
    if (std::exchange(is_replaying_, false) && send_at_.has_value()) {
      send_at_ = paid_until_;  // the awaited message is gone
    }
  }
  bool is_active() const { return is_replaying_ || bits_per_second_ > 0; }

  // Reserves a time for the next message. True once that time has come.
  bool admits(WallTime published, std::uint64_t bytes, Instant now, WallTime wall) {
    if (!send_at_.has_value()) {
      // A timestamp from a clock that was ahead must not hold the consumer until that date.
      const bool has_gap =
          is_replaying_ && last_published_ != WallTime() && published <= wall + seconds(1);
      send_at_ = now + (has_gap ? published - last_published_ : Duration());
      last_published_ = published;
      if (bits_per_second_ > 0) {
        const Instant earliest = now - cost(burst_bytes_);
        paid_until_ = std::max(paid_until_.value_or(earliest), earliest) + cost(bytes);
        send_at_ = std::max(*send_at_, *paid_until_);
      }
    }
    return now >= *send_at_;
  }
  void on_sent() { send_at_.reset(); }
  Instant holds_until() const { return send_at_.value_or(Instant()); }

  // For the next leader. Its clock differs, so deadlines are relative.
  void write(PackWriter& writer, Instant now) const {
    writer.truth(is_replaying_);
    writer.signed_number(last_published_.nanoseconds);
    for (const std::optional<Instant>& deadline : {paid_until_, send_at_}) {
      writer.truth(deadline.has_value());
      writer.signed_number((deadline.value_or(now) - now).nanoseconds);
    }
  }
  void read(PackReader& reader, Instant now) {
    constexpr std::int64_t distance_max = std::int64_t{1} << 61U;  // sums must not overflow
    is_replaying_ = reader.truth() && is_replaying_;
    last_published_ = {std::max<std::int64_t>(reader.signed_number(), 0)};
    for (std::optional<Instant>* const deadline : {&paid_until_, &send_at_}) {
      const bool is_set = reader.truth();
      const Duration distance{std::clamp(reader.signed_number(), -distance_max, distance_max)};
      *deadline = is_set ? std::optional(now + distance) : std::nullopt;
    }
  }

 private:
  Duration cost(std::uint64_t bytes) const {
    constexpr std::uint64_t bytes_max = std::uint64_t{1} << 30U;  // the product fits 63 bits
    return {
        static_cast<std::int64_t>(std::min(bytes, bytes_max) * 8'000'000'000U / bits_per_second_)};
  }

  bool is_configured_ = false;
  bool is_replaying_ = false;
  WallTime last_published_;
  std::uint64_t bits_per_second_ = 0;
  std::uint64_t burst_bytes_ = 0;
  std::optional<Instant> paid_until_;  // when the bytes sent so far are within the rate
  std::optional<Instant> send_at_;
};

}  // namespace rubus
