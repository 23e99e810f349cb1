// WriteThrottle: delays EntriesDurable events, and with them publishers' acknowledgements, so that
// compaction can keep up on a nearly full disk. Votes and reads are never delayed.
#pragma once

#include <cstddef>
#include <variant>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/store.h"

namespace rubus {

class WriteThrottle {
 public:
  // Takes the EntriesDurable events from `first` on out of `events`.
  void hold(std::vector<StoreEvent>& events, std::size_t first, Instant now, Duration delay) {
    if (held_.empty() && delay == Duration()) {
      return;
    }
    until_ = held_.empty() ? now + delay : until_;
    for (auto at = events.begin() + static_cast<std::ptrdiff_t>(first); at != events.end();) {
      if (const auto* const durable = std::get_if<EntriesDurable>(&*at)) {
        held_.push_back(*durable);
        at = events.erase(at);
      } else {
        ++at;
      }
    }
  }
  void release(std::vector<StoreEvent>& events) {
    events.insert(events.end(), held_.begin(), held_.end());
    held_.clear();
  }
  Instant wake_at() const { return held_.empty() ? Instant::never() : until_; }

 private:
  std::vector<EntriesDurable> held_;
  Instant until_;
};

}  // namespace rubus
