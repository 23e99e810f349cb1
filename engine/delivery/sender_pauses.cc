// Delivery: when the sender of a message has to wait.
#include <algorithm>
#include <utility>

#include "engine/delivery.h"
#include "engine/peer/peer_link.h"
#include "engine/session/client_connection.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

FlowControl::Scope scope_that_pauses(const PeerLink& link) {
  if (link.is_sibling()) {
    return FlowControl::Scope::publishers;
  }
  return link.kind() == ConnectionKind::leaf ? FlowControl::Scope::leaves_too
                                             : FlowControl::Scope::routes_too;
}

}  // namespace

// One read can fan out into far more bytes than it has. With memory short the sender waits until
// the receivers' sockets have taken what is queued.
void Delivery::check_load(const MessageSource& source) {
  const bool is_tight = step_.memory.is_tight();
  const bool is_short = is_tight || step_.memory.is_loaded();
  if (!is_short && state_.asked <= asked_max) {
    state_.check_at = std::min(state_.asked + check_interval, asked_max);
  } else if (source.client != nullptr) {
    source.client->request_rest();
    if (is_tight && step_.options->fast_producer_stall) {
      source.client->request_stall(false);
    }
  } else if (source.peer != nullptr && is_short) {
    source.peer->must_yield = true;
  }
}

void Delivery::pause_if_closed(const MessageSource& source, std::uint64_t gate) const {
  FlowControl& flow = *step_.flow;
  if (!flow.is_closed(gate)) {
    return;
  }
  if (source.client != nullptr) {
    if (source.client->throttle()) {
      flow.wait(gate, {source.client->id(), {}});
    }
  } else if (source.peer != nullptr && flow.pauses(gate, scope_that_pauses(*source.peer)) &&
             !std::exchange(source.peer->is_throttled, true)) {
    flow.wait(gate, {source.peer->wire.id(), {}});
  }
}

}  // namespace rubus
