#include "engine/jetstream/mqtt/gateway/route_sync.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

constexpr Duration round_timeout = seconds(1);

}  // namespace

std::uint64_t RouteSync::request() {
  if (bus_.count_routes(address_) == 0) {
    return 0;
  }
  requested_ = started_ + 1;
  return requested_;
}

void RouteSync::on_message(const SyncRound& message) {
  if (message.sender == self_) {
    return;
  }
  if (!message.is_reply) {
    bus_.send(bus_.gateway_address(message.sender), {{}, SyncRound{self_, message.round, true}});
  } else if (message.round == started_ && passed_ < started_) {
    ++answers_;
  } else {
    silent_ = 0;  // a late answer
  }
}

// A route that has closed is no longer counted.
bool RouteSync::is_answered() const {
  return answers_ + silent_ >= std::min(routes_, bus_.count_routes(address_));
}

void RouteSync::run() {
  if (passed_ < started_) {
    if (!is_answered()) {
      if (step_.now < deadline_) {
        return;
      }
      silent_ = routes_ - answers_;
    }
    passed_ = started_;
  }
  if (started_ < requested_) {
    const std::size_t routes = bus_.count_routes(address_);
    silent_ = routes == routes_ ? silent_ : 0;
    routes_ = routes;
    answers_ = 0;
    deadline_ = step_.now + round_timeout;
    bus_.send(address_, {{}, SyncRound{self_, ++started_, false}});
  }
}

Instant RouteSync::wake_at() const {
  if (passed_ < started_) {
    return is_answered() ? step_.now : deadline_;
  }
  return started_ < requested_ ? step_.now : Instant::never();
}

}  // namespace rubus::mqtt_state
