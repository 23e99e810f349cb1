// GatewayContext: what the links of one account on this server share.
#pragma once

#include <deque>

#include "engine/jetstream/mqtt/gateway/stream_writes.h"
#include "engine/jetstream/mqtt/gateway/uplink.h"

namespace rubus::mqtt_state {

struct PendingCommand {
  std::string bytes;  // an encoded Command
  // Set if the gateway decides it alone. It still waits for the commands before it.
  std::optional<Verdict> verdict;
  bool is_silent = false;  // the client did not ask for it
  MessageOrigin origin;    // of a Publish, whose encoding leaves it out

  std::uint64_t memory_bytes() const { return bytes.size() + 128; }
};

struct GatewayContext {
  JetStreamContext& jetstream;
  StepContext& step;
  Account& account;
  RandomStream& random;
  Uplink uplink;
  StreamWrites stream_writes;
  MemoryCharge pending_memory;  // of commands, and of publishes until they are acknowledged
  std::deque<PendingCommand> commands = {};
  SortedSet<std::pair<Instant, ConnectionNumber>> timers = {};

  bool is_full() const {
    return pending_memory.bytes() > step.memory.share(32, std::uint64_t{8} << 20U);
  }
};

}  // namespace rubus::mqtt_state
