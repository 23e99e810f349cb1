// IncomingIds: the packet ids of a connection's QoS 2 messages between PUBREC and PUBREL, where the
// coordinator does not record them.
#pragma once

#include <cstdint>

#include "engine/base/sorted.h"
#include "engine/step_context.h"

namespace rubus::mqtt_state {

class IncomingIds {
 public:
  explicit IncomingIds(MemoryBudget& memory) : memory_(memory, MemoryUse::clients) {}

  // Both return false if nothing changes.
  bool add(std::uint16_t packet_id) { return charge(ids_.insert(packet_id).second); }
  bool remove(std::uint16_t packet_id) { return charge(ids_.erase(packet_id) == 1); }

 private:
  bool charge(bool has_changed) {
    memory_.set(4 * ids_.size());
    return has_changed;
  }

  SortedSet<std::uint16_t> ids_;
  MemoryCharge memory_;
};

}  // namespace rubus::mqtt_state
