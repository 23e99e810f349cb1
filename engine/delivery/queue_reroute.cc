#include "engine/delivery/queue_reroute.h"

#include <algorithm>

#include "engine/client/client_session.h"
#include "engine/delivery.h"
#include "engine/delivery/route_backlog.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/internal_queues.h"

namespace rubus {

namespace {

// Nothing slows the sender down for such a copy, so it must not fill a link.
bool has_capacity(const StepContext& step, const PeerLink& link) {
  return !link.is_full_sibling() && !(step.memory.is_tight() && is_link_behind(step, link)) &&
         std::cmp_less(link.wire.outbound().size(), step.options->limits.max_pending / 2);
}

bool refuses_echo(const Subscription* member) {
  if (member->session == nullptr || member->session->protocol() != ClientProtocol::nats) {
    return false;
  }
  return static_cast<const ClientSession&>(*member->session).may_get_own_message;
}

}  // namespace

void note_publisher_to_group(ClientSession& publisher, const QueueMatch& queue) {
  if (publisher.wants_echo()) {
    return;
  }
  const auto is_own = [&publisher](const Subscription* each) {
    return each->session == &publisher;
  };
  publisher.has_published_to_group = true;
  publisher.may_get_own_message =
      publisher.may_get_own_message || std::ranges::any_of(queue.members, is_own);
}

bool reroute_for_queue(StepContext& step, Account& account, const MessageSource& source,
                       const PublishCommand& publish, const QueueMatch& queue) {
  if (source.reroutes == reroutes_max || source.via != nullptr || source.trace != nullptr ||
      is_cluster_queue(queue.name)) {
    return false;
  }
  MessageSource copy;
  copy.origin = source.origin;
  copy.path = source.path;
  copy.reroutes = static_cast<std::uint8_t>(source.reroutes + 1);
  PeerLink* chosen = nullptr;
  std::uint64_t weights = 0;
  for (const Subscription* const remote : queue.remotes) {
    PeerLink& link = *remote->peer;
    if (link.is_last_choice(*remote) || link.role.is_quiet || remote->weight == 0 ||
        !has_capacity(step, link) || !link.may_take(copy, *remote, publish.subject)) {
      continue;
    }
    if (&link == source.peer) {  // last, because it may have declined the message itself
      chosen = chosen == nullptr ? &link : chosen;
    } else if (weights += remote->weight; step.queue_choice.below(weights) < remote->weight) {
      chosen = &link;
    }
  }
  if (chosen != nullptr) {
    chosen->add_queue(queue.name);
    chosen->set_scope(LeaderScope::elsewhere);
    chosen->forward(account, publish, copy);
  }
  return chosen != nullptr;
}

void Delivery::pass_on_rerouted(Account& account, const MessageSource& source,
                                const PublishCommand& publish) {
  MatchResult wanted;
  account.index().match(publish.subject, wanted);
  wanted.plain.clear();
  wanted.peers.clear();
  wanted.services.clear();
  wanted.has_imported_streams = false;
  if (source.origin == 0) {  // or the publisher is behind a leaf connection
    for (QueueMatch& queue : wanted.queues) {
      std::erase_if(queue.members, refuses_echo);
    }
  }
  pass_on(account, source, publish, wanted);
}

}  // namespace rubus
