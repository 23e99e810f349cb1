#include "engine/jetstream/host/index_waiters.h"

#include <utility>

namespace rubus {

bool IndexWaiters::add(Step step, std::uint64_t bytes) {
  constexpr std::uint64_t waiter_overhead = 256;
  // The queues of all streams together stay within the budget, each within its share.
  if (!empty() &&
      (charge_.bytes() > memory_.share(32, std::uint64_t{32} << 20U) || memory_.is_exceeded())) {
    return false;
  }
  waiting_.push_back({std::move(step), bytes + waiter_overhead});
  charge_.add(waiting_.back().bytes);
  return true;
}

void IndexWaiters::run(const std::function<bool()>& may_continue) {
  is_cleared_ = false;
  for (Waiter& waiter : std::exchange(waiting_, {})) {
    const bool is_done = !is_cleared_ && may_continue() && waiter.step();
    if (is_done || is_cleared_) {
      charge_.set(charge_.bytes() - waiter.bytes);
    } else {
      waiting_.push_back(std::move(waiter));
    }
  }
}

void IndexWaiters::clear() {
  is_cleared_ = true;
  for (const Waiter& waiter : std::exchange(waiting_, {})) {
    charge_.set(charge_.bytes() - waiter.bytes);
  }
}

}  // namespace rubus
