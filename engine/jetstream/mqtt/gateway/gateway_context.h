// GatewayContext: what the links of one account on this server share.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>

#include "engine/jetstream/mqtt/gateway/live_receiver.h"
#include "engine/jetstream/mqtt/gateway/outage_visits.h"
#include "engine/jetstream/mqtt/gateway/route_sync.h"
#include "engine/jetstream/mqtt/gateway/stream_writes.h"
#include "engine/jetstream/mqtt/gateway/unstored_retained.h"
#include "engine/jetstream/mqtt/gateway/uplink.h"
#include "engine/jetstream/mqtt/message_token.h"
#include "engine/mqtt/workspace.h"

namespace rubus::mqtt_state {

class Link;
class SessionTable;

// This server's replica of the sessions, which may be behind; null if it has none.
using FindReplica = std::function<const SessionTable*()>;

struct PendingCommand {
  std::string bytes;  // an encoded Command
  // Set if the gateway decides it alone. It still waits for the commands before it.
  std::optional<Verdict> verdict;
  bool is_silent = false;  // the client did not ask for it
  MessageOrigin origin;    // of a Publish, whose encoding leaves it out
  // Of a message or will that the coordinator may order: its link, and a number that ascends there.
  ConnectionNumber publisher = 0;
  std::uint64_t serial = 0;
  std::uint64_t sync_round = 0;  // of RouteSync; it is not sent before then
  bool is_answered = false;      // without the coordinator, during an outage

  std::uint64_t memory_bytes() const { return bytes.size() + 160; }
};

struct GatewayContext {
  JetStreamContext& jetstream;
  StepContext& step;
  Account& account;
  RandomStream& random;
  Bus& bus;
  RouteSync& route_sync;
  const GatewayId id;
  Uplink uplink;
  StreamWrites stream_writes;
  MemoryCharge pending_memory;  // of commands, and of publishes until they are acknowledged
  FindReplica find_replica;
  std::deque<PendingCommand> commands = {};
  std::size_t lazy_commands = 0;  // those since the last batch that may wait for others (ADR 156)
  SortedSet<std::pair<Instant, ConnectionNumber>> timers = {};
  LiveReceiver live{jetstream, account, id};
  bool is_ordered = false;  // the feature level allows ADR 86
  bool has_peers = true;    // until the metadata says otherwise
  std::uint64_t serials = 0;
  const std::uint64_t token_base = random.next();
  Instant connects_begin_at = {};  // after a pause; the same for later ones, to keep their order
  SortedMap<std::pair<std::string_view, ConnectionNumber>, Link*> unopened = {};  // by client id
  SortedMap<Instant, std::uint32_t> pending_connects = {};  // how many, by their arrival
  std::size_t listeners = 0;                                // links that need every Live event
  bool may_miss_next_live = false;  // the coordinator has not agreed to send all of them

  // The start of the last pause after which a retained message was read. No batch begins until the
  // sessions have had time to find the connections that ended during it.
  Instant paused_at = {};
  Instant batches_begin_at = {};

  // See ADR 87.
  bool is_degraded = false;
  std::deque<PendingCommand> local_commands = {};  // answered here, whatever `commands` waits for
  UnstoredRetained unstored{step};
  OutageVisits visits{step};
  SortedMap<std::string_view, Link*> clients = {};  // open links by client id
  std::size_t unregistered = 0;                     // those that the coordinator does not know yet

  SortedMap<std::string_view, Link*> awaited = {};  // closed links whose wills wait for a return

  // How many links have unanswered stream writes, by the hash of their client id.
  SortedMap<std::uint64_t, std::uint32_t> stream_writers = {};

  Duration clock_offset{step.wall.nanoseconds - step.now.nanoseconds};

  // What the gateway's clock read that long ago.
  GatewayTime clock(Duration ago = {}) const {
    const Instant then = step.now - ago + clock_offset;
    return static_cast<GatewayTime>(std::max<std::int64_t>(then.nanoseconds / 1'000'000, 1));
  }
  // For the message that its session has just passed on, and that has the latest serial. A mapping
  // may give a retransmission another subject, so the one before mappings counts.
  std::uint64_t token_of(const StateMessage& message) const {
    return MessageToken::make(step.mqtt_workspace->subject, message.payload, token_base + serials);
  }
  // After a pause of the process, a CONNECT may wait unread.
  Duration longest_connect_wait() const {
    const Instant first = pending_connects.empty() ? step.now : pending_connects.begin()->first;
    return step.now - std::min({first, visits.since(), jetstream.unread_since()});
  }
  // The connections of one client id open in their order. Null if none waits.
  Link* first_unopened(std::string_view client_id) const {
    const auto first = unopened.lower_bound(std::pair(client_id, ConnectionNumber{0}));
    return first != unopened.end() && first->first.first == client_id ? first->second : nullptr;
  }
  bool may_acknowledge_from_memory() const { return step.options->mqtt.acknowledge_from_memory; }

  std::uint64_t pending_bytes_max() const {
    return step.memory.cap(shares::transfer, std::uint64_t{8} << 20U);
  }
  bool is_full() const { return pending_memory.bytes() > pending_bytes_max(); }
};

}  // namespace rubus::mqtt_state
