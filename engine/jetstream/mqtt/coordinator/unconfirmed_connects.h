// UnconfirmedConnects: what a CONNECT has changed in a persistent session, for one term. It is kept
// until the gateway shows that the client has its CONNACK (ADR 111).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/base/memory_budget.h"
#include "engine/base/sorted.h"
#include "engine/mqtt_state/session_table.h"

namespace rubus::mqtt_state {

class UnconfirmedConnects {
 public:
  struct Earlier {
    std::uint32_t expiry = 0;
    std::string will;
    std::uint32_t will_delay = 0;
    std::uint64_t will_sequence = 0;
    std::uint64_t disconnected_at = 0;
    Instant offline_since;

    std::uint64_t memory_bytes() const { return 2 * sizeof *this + will.size(); }
  };

  explicit UnconfirmedConnects(MemoryBudget& budget) : memory_(budget, MemoryUse::clients) {}

  // Call before the session is connected. One that the CONNECT has created has no expiry yet.
  void note(const Session& session);
  std::optional<Earlier> take(const Session& session);

 private:
  SortedMap<SessionNumber, Earlier> earlier_;
  MemoryCharge memory_;
};

}  // namespace rubus::mqtt_state
