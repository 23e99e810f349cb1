// InactivityTimer: decides when a consumer has been unused for its `inactive_threshold`.
//
// Nothing reports that a client has unsubscribed, so the timer polls, and counts from the first
// poll that finds no client. It can expire a quarter of the threshold late, but never early.
#pragma once

#include <algorithm>

#include "engine/base/time.h"
#include "engine/consumer/consumer.h"

namespace rubus {

class InactivityTimer {
 public:
  void on_activity(Instant now, bool has_client) {
    idle_from_ = now;
    had_client_ = has_client;
  }

  bool has_expired(const Consumer& consumer, Instant now, bool has_client) {
    const Duration threshold = consumer.config().inactive_threshold;
    if (has_client || had_client_) {
      on_activity(now, has_client);
    }
    if (now >= idle_from_ + threshold && !consumer.config().is_push()) {
      // A client may work on a message until its deadline without a word.
      idle_from_ = std::max(idle_from_, consumer.pending().last_deadline());
    }
    return now >= idle_from_ + threshold;
  }

  Instant next_check(Duration threshold) const {
    if (threshold <= Duration()) {
      return Instant::never();
    }
    return idle_from_ + (had_client_ ? threshold / 4 : threshold);
  }

 private:
  Instant idle_from_;
  bool had_client_ = false;
};

}  // namespace rubus
