// MemoryLoad: how much state one server holds, and which kinds of growth it still admits.
// See engine/decisions/0064-growth-fits-every-replica.md.
#pragma once

#include <cstdint>

namespace rubus {

// In the order in which they are refused as state grows.
enum class Growth : std::uint8_t {
  consumers,    // a new consumer, or a long list of unacknowledged messages
  message_ids,  // of a large duplicate window
  streams,      // a new stream, key or MQTT session, or a message in a memory stream
  deliveries,   // a short list of unacknowledged messages
  modest,       // in a small stream or an MQTT queue; a replica that is added or moved
  clients,      // what lasts as long as a connection or an exchange with it
  appends,      // a message that costs only its place in the index
  replacements  // a message or a replica that takes the place of another
};

struct MemoryLoad {
  std::uint64_t limit = 0;  // the budget
  std::uint64_t state = 0;
  // Parts of `state`:
  std::uint64_t consumers = 0;
  std::uint64_t message_ids = 0;

  // Far enough from every threshold that growth between two counts cannot pass one.
  bool is_ample() const { return state <= limit / 2; }
  bool admits(Growth growth, std::uint64_t bytes) const;

  friend bool operator==(const MemoryLoad&, const MemoryLoad&) = default;
};

}  // namespace rubus
