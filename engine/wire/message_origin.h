// MessageOrigin: who chose the subject of a message, and so what the message may cause.
//
// It is set where the message is created and travels with it through mappings, imports, shards,
// routes and leaf nodes. engine/routing/origin_rules.h decides what each kind may reach. See
// ADR 65.
#pragma once

#include <cstdint>

namespace rubus {

// In order of authority: each kind reaches everything that the kinds before it reach.
enum class OriginKind : std::uint8_t {
  // A response on a subject that its requester chose but may not publish to. For subscribers only.
  reply,
  // Any other response, a delivery or a republished message. Streams and service imports take it.
  output,
  // An advisory, a metric or a system event. The server chose its subject.
  event,
  // What a client or a peer publishes within its permissions, or a request of the server's own.
  request,
};

struct MessageOrigin {
  OriginKind kind = OriginKind::reply;
  // The publisher may not publish to the reply subject that it named.
  bool is_reply_restricted = false;

  friend bool operator==(MessageOrigin, MessageOrigin) = default;
};

}  // namespace rubus
