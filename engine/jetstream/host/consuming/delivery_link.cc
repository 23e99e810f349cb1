#include "engine/jetstream/host/consuming/delivery_link.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/accounts/account_imports.h"
#include "engine/base/checksum.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/host/consuming/ack_handler.h"
#include "engine/links/peer_links.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/audience.h"

namespace rubus {

namespace {

// A wider subscription only observes the deliveries.
const PeerLink* link_to_reader(const MatchResult& subscribers) {
  const Focus focus = focus_of(subscribers);
  const PeerLink* link = nullptr;
  const auto look_in = [&](const std::vector<Subscription*>& list) {
    for (const Subscription* const each : list) {
      const Subscription& own = original_of(each);
      if (own.kind == SubscriptionKind::peer && each->focus >= focus &&
          own.peer->kind() != ConnectionKind::sibling) {
        link = own.peer;
      }
    }
  };
  for (const QueueMatch& group : subscribers.queues) {
    if (!is_observer_queue(group.name)) {
      look_in(group.remotes);
      look_in(group.imported);
    }
  }
  look_in(subscribers.plain);
  look_in(subscribers.peers);
  return link;
}

}  // namespace

void DeliveryLink::on_delivered(const MatchResult& subscribers, std::uint64_t sequence) {
  if (const PeerLink* const link = link_to_reader(subscribers)) {
    if (std::exchange(connection_, link->wire.id()) != link->wire.id()) {
      server_ = hash_of(link->remote_id);
    }
    last_sequence_ = std::max(last_sequence_, sequence);
  }
}

bool DeliveryLink::is_replaced(const PeerLinks& links) const {
  const auto is_same_link = [this](const PeerLink* each) { return each->wire.id() == connection_; };
  const auto is_same_server = [this](const PeerLink* each) {
    return hash_of(each->remote_id) == server_;
  };
  return std::ranges::none_of(links.all(), is_same_link) &&
         std::ranges::any_of(links.all(), is_same_server);
}

bool DeliveryLink::repeat_lost(const PeerLinks& links, const Consumer& consumer, AckHandler& acks,
                               std::uint64_t count_max) {
  if (last_sequence_ != 0 && std::exchange(seen_changes_, links.changes()) != links.changes() &&
      is_replaced(links)) {
    repeat_from_ = 1;
  }
  const PendingMessages& pending = consumer.pending();
  for (; repeat_from_ != 0 && count_max > 0; --count_max) {
    const std::optional<PendingMessage> message =
        pending.find(pending.first_from(repeat_from_).value_or(0));
    if (!message.has_value() || message->sequence > last_sequence_) {
      *this = {};
      break;
    }
    if (message->nak_delay.value_or(Duration()) == Duration() &&
        !pending.is_last_delivery(message->deliveries) &&
        !consumer.leaving().contains(message->sequence)) {
      acks.record({ConsumerEvent::Kind::nak, message->sequence});
    }
    repeat_from_ = message->sequence + 1;
  }
  return repeat_from_ != 0;
}

}  // namespace rubus
