#include "engine/system/early_events.h"

#include "engine/wire/flow_control.h"

namespace rubus {

bool EarlyEvents::is_holding() const {
  return !events_.empty() || step_.flow->is_closed(startup_gate);
}

void EarlyEvents::add(Event event) {
  events_.push_back(std::move(event));
  charge_.add(events_.back().bytes());
  while (charge_.bytes() > bytes_max) {
    release_oldest();
  }
  arm_timer();
}

void EarlyEvents::on_timer() {
  constexpr int events_per_step = 64;
  is_armed_ = false;
  if (!step_.flow->is_closed(startup_gate)) {
    for (int count = 0; count < events_per_step && !events_.empty(); ++count) {
      release_oldest();
    }
  }
  arm_timer();
}

void EarlyEvents::release_all() {
  while (!events_.empty()) {
    release_oldest();
  }
}

void EarlyEvents::release_oldest() {
  charge_.set(charge_.bytes() - events_.front().bytes());
  Event oldest = std::move(events_.front());
  events_.pop_front();
  publish_(std::move(oldest));
}

void EarlyEvents::arm_timer() {
  if (!events_.empty() && !std::exchange(is_armed_, true)) {
    const Duration delay = milliseconds(step_.flow->is_closed(startup_gate) ? 20 : 1);
    step_.timers.arm({step_.now + delay, {no_connection_slot, timer_number}, TimerKind::heartbeat});
  }
}

}  // namespace rubus
