// MessageSource: the record of where a message has been. The rules in crossing_rules.h decide from
// it where the message may go on to. See ADR 98.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/routing/leader_scope.h"
#include "engine/routing/message_path.h"
#include "engine/routing/subscription.h"
#include "engine/seam/input.h"

namespace rubus {

class MessageTrace;
struct ServiceStep;

// A hub sends a message to each server of a leaf cluster that wants it, so its copies cross no
// route. What must happen once for the cluster happens at the one server that the hub has chosen.
enum class HubCopy : std::uint8_t {
  none,    // the message did not come from a hub
  each,    // it chooses none, so each server runs the imports and mappings for its own receivers
  other,   // the hub has chosen another server
  chosen,  // this server runs the imports and mappings
  mapped,  // and a mapping has renamed the message, which no other server has in that form
};

// Who hands the message to the streams of accounts that import it.
enum class ImportedStreams : std::uint8_t {
  due,      // each server, to those that it leads
  started,  // the same, and this server is doing so
  done,     // the server where it entered the cluster, to all of them
};

struct MessageSource {
  ClientConnection* client = nullptr;  // null: a peer's, or the engine's own
  PeerLink* peer = nullptr;
  ConnectionKind kind = ConnectionKind::client;  // client for the engine's own, too
  HubCopy hub_copy = HubCopy::none;
  ImportedStreams imported_streams = ImportedStreams::due;
  LeaderScope scope = LeaderScope::any;
  std::uint8_t reroutes = 0;  // above 0, only the listed groups get it: see queue_reroute.h
  OriginNumber origin = 0;    // leaf cluster that published it in this account
  OriginNumber hub = 0;       // that sent it, if it could circle through that hub's imports
  // From a peer: the groups that are to be served here. Others are not.
  std::span<const std::string_view> queues;
  const VisitedPlace* path = nullptr;        // null until it has passed an import
  const ServiceStep* via = nullptr;          // the service import it came through here, if any
  const std::string* mapped_from = nullptr;  // the subject that a peer sent, if it was mapped here
  MessageTrace* trace = nullptr;
  std::string_view sender;  // of a message that was held: see Delivery::describe_sender()

  static MessageSource of(ClientConnection& session) {
    MessageSource source;
    source.client = &session;
    return source;
  }
  static const MessageSource& of_engine();
};

inline const MessageSource& MessageSource::of_engine() {
  static constexpr MessageSource source;
  return source;
}

}  // namespace rubus
