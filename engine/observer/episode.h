// Episode: merges repeated occurrences of a condition, such as slow writes, into few events.
//
// An episode is reported when it starts, whenever its length has doubled (at least every five
// minutes), and when it ends. A crash therefore hides at most half of it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/observer/event_clock.h"

namespace rubus {

class Episode {
 public:
  // An episode with fewer than `count_min` occurrences is not reported.
  explicit Episode(EventKind kind, std::int64_t count_min = 0)
      : kind_(kind), count_min_(count_min) {}

  // The condition held from `from` to `to`.
  void extend(Instant from, Instant to, std::int64_t occurrences) {
    first_ = std::min(first_, from);
    last_ = to;
    longest_ = std::max(longest_, to - from);
    count_ += occurrences;
  }
  bool is_open() const { return first_ != Instant::never(); }

  std::optional<HistoryEvent> poll(const EventClock& clock) {
    if (!is_open()) {
      return std::nullopt;
    }
    const bool has_ended = clock.now - last_ > seconds(1);
    const bool is_due =
        !reported_ || (has_ended && last_ > *reported_) ||
        last_ - *reported_ >= std::clamp(*reported_ - first_, seconds(1), seconds(300));
    std::optional<HistoryEvent> event;
    if (is_due && count_ >= count_min_) {
      event = clock.span(kind_, first_, last_);
      event->count = count_;
      event->latency_us = whole_microseconds(longest_);
      reported_ = last_;
    }
    if (has_ended) {
      *this = Episode(kind_, count_min_);
    }
    return event;
  }

 private:
  EventKind kind_;
  std::int64_t count_min_;
  Instant first_ = Instant::never();
  Instant last_;
  std::optional<Instant> reported_;
  Duration longest_;
  std::int64_t count_ = 0;
};

}  // namespace rubus
