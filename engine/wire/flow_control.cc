#include "engine/wire/flow_control.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

void FlowControl::close(GateId gate, Instant deadline, Scope scope) {
  Gate& closed = gates_[gate];
  closed.opens_at = deadline;
  closed.scope = scope;
}

void FlowControl::open(GateId gate) {
  if (const auto found = gates_.find(gate); found != gates_.end()) {
    found->second.opens_at = Instant();
  }
}

bool FlowControl::is_closed(GateId gate) const {
  const auto found = gates_.find(gate);
  return found != gates_.end() && found->second.opens_at > step_.now;
}

bool FlowControl::pauses_routes(GateId gate) const {
  return is_closed(gate) && gates_.find(gate)->second.scope == Scope::routes_too;
}

void FlowControl::wait(GateId gate, Waiter waiter) {
  ensure(is_closed(gate), "a connection waits only at a closed gate");
  step_.counters.publisher_pauses += waiter.credit.empty() ? 1U : 0U;
  gates_[gate].waiters.push_back(std::move(waiter));
}

std::optional<FlowControl::Waiter> FlowControl::take_ready() {
  for (auto at = gates_.begin(); at != gates_.end();) {
    Gate& gate = at->second;
    if (gate.opens_at > step_.now) {
      ++at;
    } else if (gate.waiters.empty()) {
      at = gates_.erase(at);
    } else {
      Waiter first = std::move(gate.waiters.front());
      gate.waiters.pop_front();
      return first;
    }
  }
  return std::nullopt;
}

Instant FlowControl::wake_at() const {
  Instant at = Instant::never();
  for (const auto& [id, gate] : gates_) {
    if (!gate.waiters.empty()) {
      at = std::min(at, std::max(gate.opens_at, step_.now + nanoseconds(1)));
    }
  }
  return at;
}

bool FlowControl::may_receive_large(ConnectionId client) {
  // After this time the turn passes on, so that neither a silent client nor a congested stream
  // blocks all large messages.
  constexpr Duration turn_length = milliseconds(250);
  if (!step_.memory.is_loaded() || (is_receiving_ && receiver_ == client)) {
    return true;
  }
  if ((is_receiving_ || !is_idle()) && step_.now < receiving_since_ + turn_length) {
    return false;
  }
  receiver_ = client;
  receiving_since_ = step_.now;
  is_receiving_ = true;
  return true;
}

}  // namespace rubus
