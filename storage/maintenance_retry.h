// MaintenanceRetry: when compaction and erasure try again what they could not read or write.
//
// A network volume can lack its old files for a while, and a bad sector fails for good. The delay
// therefore grows as long as the retries fail, by an eighth of the time that has passed.
#pragma once

#include <algorithm>

#include "engine/base/time.h"

namespace rubus {

class MaintenanceRetry {
 public:
  void on_error(Instant now) {
    if (due_at_ == Instant::never()) {
      delay_ = now > retried_at_ + delay_max
                   ? delay_min
                   : std::clamp(delay_ + delay_ / 8, delay_min, delay_max);
      due_at_ = now + delay_;
    }
  }
  // Wrong bytes may be a volume's brief zeros. These retries end after about two hours.
  void on_damage(Instant now) {
    if (delay_ < delay_max || now > retried_at_ + delay_max) {
      on_error(now);
    }
  }
  bool take_due(Instant now) {
    if (now < due_at_) {
      return false;
    }
    due_at_ = Instant::never();
    retried_at_ = now;
    return true;
  }
  Instant due_at() const { return due_at_; }

 private:
  static constexpr Duration delay_min = seconds(5);
  static constexpr Duration delay_max = seconds(900);

  Instant due_at_ = Instant::never();
  Instant retried_at_;
  Duration delay_;
};

}  // namespace rubus
