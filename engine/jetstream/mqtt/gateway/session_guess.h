// SessionGuess: what a gateway tells a client about its session while the coordinator cannot.
//
// A session that may exist counts as present, or the client would drop its own half of the
// exchanges in progress. The connection is closed later if the guess was wrong (ADR 112).
#pragma once

#include <cstdint>
#include <vector>

#include "engine/mqtt_state/protocol.h"

namespace rubus::mqtt_state {

class SessionTable;

struct SessionGuess {
  // `replica` is null if this server has none.
  SessionGuess(const SessionTable* replica, const Connect& request);

  bool matches(const Outcome& outcome) const;

  bool is_persistent = false;
  bool is_present = false;
  std::uint64_t connect_index = 0;  // of an earlier connection
  std::vector<StateSubscription> subscriptions;
};

}  // namespace rubus::mqtt_state
