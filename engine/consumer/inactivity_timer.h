// InactivityTimer: decides when a consumer has been unused for its `inactive_threshold`.
//
// Nothing reports that a client has unsubscribed, so the timer polls, and counts from the first
// poll that finds no client. Unless postponed, it expires at most one interval late.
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

  // Until an ack deadline, which activity makes obsolete.
  bool is_suspended(Instant now) const { return idle_from_ > now; }

  Duration idle_time(Instant now) const {
    return had_client_ ? Duration() : std::max(now - idle_from_, Duration());
  }

  // A client may exist that cannot be seen yet. All calls together add at most a minute.
  void postpone(Instant until) { not_before_ = until; }

  bool has_expired(const Consumer& consumer, Instant now, bool has_client) {
    const Duration threshold = consumer.config().inactive_threshold;
    if (has_client || had_client_) {
      on_activity(now, has_client);
    }
    if (now >= idle_from_ + threshold && !consumer.config().is_push()) {
      // A client may work on a message until its deadline without a word.
      idle_from_ = std::max(idle_from_, consumer.pending().last_deadline());
    }
    return now >= expires_at(threshold);
  }

  Instant next_check(Duration threshold) const {
    if (threshold <= Duration()) {
      return Instant::never();
    }
    const Duration interval = std::min(threshold / 4, seconds(5));
    return had_client_ ? idle_from_ + interval : expires_at(threshold);
  }

 private:
  Instant expires_at(Duration threshold) const {
    const Instant due = idle_from_ + threshold;
    return std::clamp(not_before_, due, due + seconds(60));
  }

  Instant idle_from_;
  Instant not_before_;
  bool had_client_ = false;
};

}  // namespace rubus
