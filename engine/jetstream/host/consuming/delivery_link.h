// DeliveryLink: the route or leaf connection that has carried a consumer's last deliveries.
//
// If it ends while the server behind it keeps running, a client there misses deliveries without
// noticing, and its next cumulative ack would cover them. See ADR 121.
#pragma once

#include <cstdint>

#include "engine/seam/input.h"

namespace rubus {

class AckHandler;
class Consumer;
class PeerLinks;
struct MatchResult;

class DeliveryLink {
 public:
  void on_delivered(const MatchResult& subscribers, std::uint64_t sequence);
  bool has_carried_any() const { return last_sequence_ != 0; }
  // Once that server is back on another link, queues the pending deliveries again, in stream order.
  // True if `count_max` of them were not all.
  bool repeat_lost(const PeerLinks& links, const Consumer& consumer, AckHandler& acks,
                   std::uint64_t count_max);

 private:
  bool is_replaced(const PeerLinks& links) const;

  ConnectionId connection_;
  std::uint64_t server_ = 0;         // the hash of its id, which is new at each start
  std::uint64_t last_sequence_ = 0;  // 0: no link has carried any
  std::uint64_t repeat_from_ = 0;    // 0: none are being repeated
  std::uint64_t seen_changes_ = 0;   // of the links
};

}  // namespace rubus
