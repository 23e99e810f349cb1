// Delivery: one message, to clients, over links, to services.
#include <algorithm>
#include <utility>

#include "engine/accounts/account_imports.h"
#include "engine/accounts/service_latency.h"
#include "engine/client/client_session.h"
#include "engine/delivery.h"
#include "engine/delivery/between_servers.h"
#include "engine/delivery/cluster_choice.h"
#include "engine/delivery/denied_address.h"
#include "engine/delivery/hub_groups.h"
#include "engine/delivery/imported_origin.h"
#include "engine/delivery/queue_reroute.h"
#include "engine/delivery/remote_members.h"
#include "engine/delivery/route_backlog.h"
#include "engine/delivery/traced_delivery.h"
#include "engine/mqtt/session.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/audience.h"
#include "engine/routing/internal_queues.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reply_address.h"

namespace rubus {

namespace {

// Above this share of max_pending a receiver slows its publishers down (or, with
// no_fast_producer_stall, misses messages).
constexpr std::int64_t stall_quarters = 3;

// One message on its way.
struct FanOut {
  StepContext& step;
  FanOutState& state;
  Account& account;
  const MessageSource& source;
  const PublishCommand& publish;  // as peers are told of it
  const PublishCommand& shown;    // as clients see it
  const MatchResult& wanted;
  const Delivery& delivery;

  bool is_traced() const { return source.trace != nullptr; }
  TracedDelivery traced() const { return {*delivery.tracer, source}; }
};

bool is_filling(const StepContext& context, const Wire& wire) {
  return static_cast<std::int64_t>(wire.outbound().size()) >
         context.options->limits.max_pending / 4 * stall_quarters;
}

// False: this receiver misses the message. One that falls behind slows its publishers down.
[[gnu::always_inline]] inline bool has_room(const StepContext& step, ClientConnection* from,
                                            const ClientConnection& to) {
  if (is_filling(step, to.wire())) [[unlikely]] {
    if (!step.options->fast_producer_stall) {
      return false;
    }
    if (from != nullptr && &to != from) {
      from->request_stall(false);
    }
  } else if (from != nullptr && to.outbound().size() > step.memory.limit() / 64 &&
             step.memory.is_tight() && step.options->fast_producer_stall && &to != from)
      [[unlikely]] {
    from->request_stall(false);
  }
  return true;
}

bool has_room(const FanOut& fan, const ClientConnection& to) {
  return has_room(fan.step, fan.source.client, to);
}

// The reader of the server's own output may be slow, wherever it is.
void count_if_output(const FanOut& fan, Subscription& remote) {
  if (fan.publish.origin.kind <= OriginKind::output) {
    remote.peer->readers.count(remote, fan.publish.total_size + fan.publish.reply.size());
  }
}

// However many wishes behind it want the message, a link gets it once, with all the groups that it
// shall serve.
bool offer_imported(const FanOut& fan, const Shadow& shadow, std::string_view subject) {
  Subscription& original = *shadow.original;
  PeerLink& link = *original.peer;
  const bool is_plain = !shadow.subscription->is_queue();  // a group is served where it is listed
  const bool is_for_another_server =
      is_plain && link.role.is_spoke && fan.source.hub_copy == HubCopy::other;
  if (original.is_queue() && is_plain &&
      !needs_hub(fan.source, fan.publish, fan.wanted, original.queue())) {
    return false;
  }
  if (is_for_another_server || !link.may_take_imported(fan.source, original, subject)) {
    return false;
  }
  count_if_output(fan, original);
  std::vector<FanOutState::Imported>& waiting = fan.state.imported;
  auto place = std::find_if(waiting.begin(), waiting.end(), [&](const auto& each) {
    return each.link == &link && each.subject == subject;
  });
  if (place == waiting.end()) {
    place = waiting.insert(
        waiting.end(),
        {&link, &shadow.home->importer(), std::string(subject), {}, shadow.rule->allows_trace()});
  }
  if (original.is_queue() && std::find(place->queues.begin(), place->queues.end(),
                                       original.queue()) == place->queues.end()) {
    place->queues.push_back(original.queue());
  }
  return !is_observer_queue(original.queue());
}

bool leads_to_passed_place(const FanOut& fan, const Shadow& shadow) {
  return fan.source.path != nullptr &&
         fan.delivery.has_been_in(shadow.home->importer(), fan.source,
                                  shadow.rule->here_of(fan.publish.subject));
}

// A wish that came by way of an import: the message goes to the original, under its name there.
// Apart, so that others do not pay for the room that a rewritten message needs.
[[gnu::noinline]] bool offer_shadow(const FanOut& fan, const Subscription& subscription) {
  // What came through a service import reaches no stream import.
  if (subscription.is_for_stream || fan.source.via != nullptr ||
      (subscription.session != nullptr && !has_room(fan, *subscription.session))) {
    return false;
  }
  const Shadow& shadow = *subscription.shadow;
  if (leads_to_passed_place(fan, shadow)) {
    return false;
  }
  Subscription& original = *shadow.original;
  if (original.kind == SubscriptionKind::client && &fan.shown != &fan.publish) {
    // The import renames the delivery subject, not the subject of the stored message.
    return !(original.filters_denied &&
             is_address_denied(original, shadow.rule->here_of(fan.publish.subject))) &&
           original.session->deliver(original, fan.shown, fan.source.client);
  }
  RewrittenPublish message(fan.publish);
  message.set_subject(shadow.rule->here_of(fan.publish.subject));
  message.set_origin(imported_origin(fan.publish));
  const OriginKind origin = fan.publish.origin.kind;
  if (!may_use_subject(origin, message.command().subject, shadow.home->importer().is_system())) {
    return false;
  }
  if (original.kind == SubscriptionKind::client) {
    return original.session->deliver(original, message.command(), fan.source.client);
  }
  if (original.kind == SubscriptionKind::service) {
    if (message.command().origin.is_reply_restricted && !is_server_reply(fan.publish.reply)) {
      message.set_reply(restricted_reply_address(fan.publish.reply));
    }
    return may_call_service(origin, *original.service) &&
           deliver_to_inbox(*original.service, message.command());
  }
  return offer_imported(fan, shadow, message.command().subject);
}

bool offer(const FanOut& fan, Subscription& subscription) {
  if (subscription.kind == SubscriptionKind::shadow) [[unlikely]] {
    return offer_shadow(fan, subscription);
  }
  ClientConnection& to = *subscription.session;
  if ((subscription.filters_denied && &fan.shown != &fan.publish &&
       is_address_denied(subscription, fan.publish.subject)) ||
      !has_room(fan, to)) {
    return false;
  }
  if (to.protocol() == ClientProtocol::nats) [[likely]] {
    return static_cast<ClientSession&>(to).deliver(subscription, fan.shown, fan.source.client);
  }
  return static_cast<mqtt::Session&>(to).deliver(subscription, fan.shown, fan.source.client);
}

[[gnu::noinline]] bool offer_traced(const FanOut& fan, Subscription& subscription) {
  if (subscription.kind != SubscriptionKind::shadow) {
    return fan.traced().to_client(subscription, fan.shown, has_room(fan, *subscription.session));
  }
  const Shadow& shadow = *subscription.shadow;
  if (fan.source.via != nullptr ||
      (subscription.is_for_stream && shadow.original->service->kind == ServiceKind::stand_in)) {
    return false;
  }
  RewrittenPublish message(fan.publish);
  message.set_subject(shadow.rule->here_of(fan.publish.subject));
  message.set_origin(imported_origin(fan.publish));
  fan.source.trace->add_stream_export(shadow.home->importer().name(), message.command().subject);
  if (subscription.session != nullptr && shadow.rule->allows_trace()) {
    return fan.traced().to_client(subscription, message.command(),
                                  has_room(fan, *subscription.session));
  }
  // send_imported() decides for leaf nodes.
  const bool is_leaf = shadow.original->kind == SubscriptionKind::peer;
  return (fan.source.trace->is_trace_only() && !is_leaf) || offer_shadow(fan, subscription);
}

bool offer_plain(const FanOut& fan, const MatchResult& wanted) {
  bool taken = false;
  if (fan.is_traced()) [[unlikely]] {
    for (Subscription* subscription : wanted.plain) {
      taken = offer_traced(fan, *subscription) || taken;
    }
    fan.traced().note_denied_links(wanted, fan.publish.subject);
    return taken;
  }
  for (Subscription* subscription : wanted.plain) {
    taken = offer(fan, *subscription) || taken;
  }
  return taken;
}

// The link gets the message when all who want it are known.
void choose_link(const FanOut& fan, PeerLink& link) {
  if (link.fan_stamp != fan.state.stamp) {
    link.fan_stamp = fan.state.stamp;
    if (fan.source.kind == ConnectionKind::sibling) {
      fan.step.reached.mark(Reached::relayed_from_sibling);
    } else if (fan.source.peer != nullptr && link.kind() == ConnectionKind::sibling) {
      fan.step.reached.mark(Reached::relayed_to_sibling);
    }
    fan.state.links.push_back(&link);
  }
}

// One of them, beginning with the one at `first`.
bool offer_one(const FanOut& fan, const std::vector<Subscription*>& members, std::size_t first) {
  const std::size_t size = members.size();
  for (std::size_t step = 0; step < size; ++step) {
    const std::size_t at = first + step < size ? first + step : first + step - size;
    if (fan.is_traced() ? offer_traced(fan, *members[at]) : offer(fan, *members[at])) {
      return true;
    }
  }
  return false;
}

// A peer may list very many groups: then each is looked for by halves.
constexpr std::size_t unsorted_queues_max = 16;

void sort_queues(const FanOut& fan) {
  const MessageSource& source = fan.source;
  if (source.queues.size() > unsorted_queues_max) [[unlikely]] {
    fan.state.queues.assign(source.queues.begin(), source.queues.end());
    std::sort(fan.state.queues.begin(), fan.state.queues.end());
  }
}

// Whether this shard chooses a member of the group.
bool is_due(const FanOut& fan, std::string_view queue) {
  const MessageSource& source = fan.source;
  if (source.peer == nullptr) {
    return true;
  }
  if (source.queues.size() > unsorted_queues_max) [[unlikely]] {
    return std::binary_search(fan.state.queues.begin(), fan.state.queues.end(), queue);
  }
  return std::find(source.queues.begin(), source.queues.end(), queue) != source.queues.end();
}

void send_to_member(const FanOut& fan, const QueueMatch& queue, Subscription& remote) {
  choose_link(fan, *remote.peer);
  remote.peer->add_queue(queue.name);
  if (ClientConnection* const from = fan.source.client; from != nullptr &&
                                                        from->protocol() == ClientProtocol::nats &&
                                                        !is_observer_queue(queue.name)) {
    note_publisher_to_group(static_cast<ClientSession&>(*from), queue);
  }
  count_if_output(fan, remote);
  fan.step.reached.mark(Reached::queue_served_remotely);
}

[[gnu::noinline]] bool offer_to_cluster(const FanOut& fan, const QueueMatch& queue) {
  const auto imported = std::ranges::min_element(queue.imported, {}, cluster_rank_of);
  if (offer_one(fan, queue.imported, static_cast<std::size_t>(imported - queue.imported.begin()))) {
    return true;
  }
  Subscription* best = nullptr;
  for (Subscription* remote : queue.remotes) {
    if (rank_of(fan.source, fan.publish, *remote) != MemberRank::none &&
        (best == nullptr || cluster_rank_of(remote) < cluster_rank_of(best))) {
      best = remote;
    }
  }
  if (best != nullptr) {
    send_to_member(fan, queue, *best);
  }
  return best != nullptr;
}

// The remote member at `place` when those of `wanted` stand in line by weight.
bool offer_remote(const FanOut& fan, const QueueMatch& queue, MemberRank wanted,
                  std::uint64_t place) {
  for (Subscription* remote : queue.remotes) {
    if (rank_of(fan.source, fan.publish, *remote) != wanted) {
      continue;
    }
    if (place < remote->weight) {
      send_to_member(fan, queue, *remote);
      return true;
    }
    place -= remote->weight;
  }
  return false;
}

// Leaf nodes, here or behind other servers: only if nobody else can serve.
bool offer_last(const FanOut& fan, const QueueMatch& queue) {
  RandomStream& choice = fan.step.queue_choice;
  const std::uint64_t remote = weight_of(fan.source, fan.publish, queue, MemberRank::last);
  const std::size_t imported = queue.imported.size();
  if (remote + imported == 0) {
    return false;
  }
  const std::uint64_t place = choice.below(remote + imported);
  if (place < remote) {
    return offer_remote(fan, queue, MemberRank::last, place);
  }
  return offer_one(fan, queue.imported, static_cast<std::size_t>(place - remote)) ||
         (remote > 0 && offer_remote(fan, queue, MemberRank::last, choice.below(remote)));
}

bool offer_paused(const FanOut& fan, const QueueMatch& queue) {
  const std::uint64_t weight = weight_of(fan.source, fan.publish, queue, MemberRank::paused);
  return weight > 0 &&
         offer_remote(fan, queue, MemberRank::paused, fan.step.queue_choice.below(weight));
}

bool offer_queue(const FanOut& fan, const QueueMatch& queue) {
  RandomStream& choice = fan.step.queue_choice;
  const std::size_t members = queue.members.size();
  if (queue.remotes.empty() && queue.imported.empty()) [[likely]] {
    const std::size_t first = members <= 1 ? 0 : static_cast<std::size_t>(choice.below(members));
    return offer_one(fan, queue.members, first);
  }
  if (members == 0 && is_cluster_queue(queue.name)) [[unlikely]] {
    return offer_to_cluster(fan, queue);
  }
  const std::uint64_t remote = weight_of(fan.source, fan.publish, queue, MemberRank::equal);
  if (members + remote > 0) {
    const std::uint64_t place = choice.below(members + remote);
    if (place < members && offer_one(fan, queue.members, static_cast<std::size_t>(place))) {
      return true;
    }
    if (remote > 0) {
      const std::uint64_t at = place < members ? choice.below(remote) : place - members;
      return offer_remote(fan, queue, MemberRank::equal, at);
    }
  }
  return offer_last(fan, queue) || offer_paused(fan, queue);
}

// This server's own import comes first: another leaf server would not return the message to a hub
// that drops paths.
bool take_detour(const FanOut& fan, const QueueMatch& detour) {
  const QueueMatch ways = ways_of_detour(
      detour, fan.wanted, [&fan](std::string_view queue) { return is_due(fan, queue); });
  const std::size_t own = ways.imported.size();
  return (own > 0 && offer_one(fan, ways.imported,
                               static_cast<std::size_t>(fan.step.queue_choice.below(own)))) ||
         offer_queue(fan, ways);
}

// The last way to a group. A peer that knows no detours lists them beside the group itself.
[[gnu::noinline]] bool offer_detour(const FanOut& fan, const QueueMatch& detour) {
  const QueueMatch* const direct = find_queue(fan.wanted, without_detour(detour.name));
  const bool has_other_way =
      direct != nullptr && (is_due(fan, direct->name) || !fan.source.peer->role.reads_paths);
  return !has_other_way && take_detour(fan, detour);
}

// A group is served at a place that the message has passed. A detour from a server that does not
// run its cluster's imports would only give the hub's other subscribers a second copy.
[[gnu::noinline]] bool fall_back_to_detour(const FanOut& fan, const QueueMatch& direct) {
  const auto is_passed = [&fan](const Subscription* way) {
    return way->kind == SubscriptionKind::shadow && leads_to_passed_place(fan, *way->shadow);
  };
  if (fan.source.hub_copy == HubCopy::other && (std::ranges::any_of(direct.members, is_passed) ||
                                                std::ranges::any_of(direct.imported, is_passed))) {
    return false;
  }
  const QueueMatch* const detour = find_queue(fan.wanted, detour_to(direct.name));
  return detour != nullptr && take_detour(fan, *detour);
}

bool offer_queues(const FanOut& fan, const MatchResult& wanted) {
  std::size_t served = 0;
  sort_queues(fan);
  for (const QueueMatch& queue : wanted.queues) {
    if (!is_due(fan, queue.name)) {
      continue;
    }
    if (is_detour_queue(queue.name)) [[unlikely]] {
      served += offer_detour(fan, queue) ? 1 : 0;
    } else if (!is_observer_queue(queue.name)) [[likely]] {
      if (offer_queue(fan, queue) || fall_back_to_detour(fan, queue)) {
        ++served;
      } else if (fan.source.peer != nullptr) {
        fan.state.unserved.push_back(&queue);
      }
    } else if (is_shown_to_observers(fan.publish)) {
      offer_queue(fan, queue);
    }
  }
  if (!fan.source.queues.empty()) {
    fan.step.reached.mark(served == fan.source.queues.size() ? Reached::queue_from_route
                                                             : Reached::queue_member_missing);
  }
  return served > 0;
}

// A sibling is never given up, so what fills it has to wait, be it a client or another server.
void slow_down(const FanOut& fan, const PeerLink& link) {
  if (fan.source.client != nullptr) {
    fan.source.client->request_stall(link.is_sibling());
  } else if (fan.source.peer != nullptr && link.is_sibling()) {
    fan.source.peer->stall_requested = true;
  }
}

void send_over_links(const FanOut& fan, const LeaderChoice& leader) {
  for (PeerLink* link : fan.state.links) {
    if (link->is_sibling() ? link->is_full_sibling() : is_filling(fan.step, link->wire))
        [[unlikely]] {
      slow_down(fan, *link);
    }
    if (RecentConsumers::is_delivery(fan.shown.reply)) {
      link->note_delivery(fan.account, fan.shown.reply);
    }
    link->set_scope(leader.scope_for(link));
    const std::size_t bytes_before = link->wire.outbound().size();
    if (fan.is_traced()) [[unlikely]] {
      fan.traced().to_link(*link, fan.account, fan.publish);
    } else {
      link->forward(fan.account, fan.publish, fan.source);
    }
    if (is_link_behind(fan.step, *link)) [[unlikely]] {
      wait_for_link(fan.step, fan.delivery, fan.source, *link, bytes_before);
    }
  }
  fan.state.links.clear();
}

// What imports brought for leaf nodes. Apart for the same reason.
[[gnu::noinline]] void send_imported(const FanOut& fan) {
  RewrittenPublish message(fan.publish);
  message.set_origin(imported_origin(fan.publish));
  Delivery::Departure departure;
  MessageSource source = fan.source;
  source.path = fan.delivery.leave(fan.account, fan.source, fan.publish.subject, departure);
  for (const FanOutState::Imported& each : fan.state.imported) {
    if (is_filling(fan.step, each.link->wire)) [[unlikely]] {
      slow_down(fan, *each.link);
    }
    for (const std::string_view queue : each.queues) {
      each.link->add_queue(queue);
    }
    message.set_subject(each.subject);
    const std::size_t bytes_before = each.link->wire.outbound().size();
    if (fan.is_traced()) {
      TracedDelivery(*fan.delivery.tracer, source)
          .to_importing_leaf(*each.link, fan.account, message.command(), each.allows_trace);
    } else {
      each.link->forward(*each.importer, message.command(), source);
    }
    if (is_link_behind(fan.step, *each.link)) {
      wait_for_link(fan.step, fan.delivery, fan.source, *each.link, bytes_before);
    }
  }
  fan.state.imported.clear();
}

[[gnu::noinline]] void finish_mqtt_deliveries(const FanOut& fan) {
  ClientConnection* const from = fan.source.client;
  for (ClientConnection* const to : fan.state.unfinished) {
    const bool is_behind = static_cast<mqtt::Session*>(to)->finish_delivery();
    if (is_behind && from != nullptr && from != to && fan.step.options->fast_producer_stall) {
      from->request_stall(false);
    }
  }
  fan.state.unfinished.clear();
}

bool is_unfiltered_nats_client(const Subscription& subscription) {
  return subscription.kind != SubscriptionKind::shadow && !subscription.filters_denied &&
         subscription.session->protocol() == ClientProtocol::nats;
}

[[gnu::noinline]] void remove_expired(FanOutState& state) {
  for (Subscription* subscription : state.expired) {
    subscription->session->remove_subscription(subscription);
  }
  state.expired.clear();
}

}  // namespace

bool Delivery::fan_out_as(Account& account, const MessageSource& source,
                          const PublishCommand& publish, const PublishCommand& shown,
                          const MatchResult& wanted) {
  if (!may_use_subject(publish.origin.kind, publish.subject, account.is_system())) [[unlikely]] {
    note_refused(account, publish.subject);
    return false;
  }
  if (account.is_system() && publish.subject.starts_with("$MQTT.")) [[unlikely]] {
    return pass_between_servers(account, source, publish, wanted);
  }
  if (wanted.has_imported_streams && source.imported_streams == ImportedStreams::due) [[unlikely]] {
    return fan_out_and_store(account, source, publish, shown, wanted);
  }
  if (source.scope == LeaderScope::here && !has_leader(wanted)) [[unlikely]] {
    return fan_out_and_refuse(account, source, publish, shown, wanted);
  }
  // Most messages have one receiver on this shard, and nothing to choose.
  const bool is_local = wanted.peers.empty() && wanted.queues.empty() && source.trace == nullptr;
  bool taken = false;
  if (is_local && wanted.services.empty() && wanted.plain.size() == 1 &&
      is_unfiltered_nats_client(*wanted.plain.front())) {
    Subscription& subscription = *wanted.plain.front();
    auto& to = static_cast<ClientSession&>(*subscription.session);
    ++state_.asked;
    taken = has_room(step_, source.client, to) && to.deliver(subscription, shown, source.client);
    if (!state_.expired.empty()) [[unlikely]] {
      remove_expired(state_);
    }
  } else if (is_local && wanted.plain.empty() && wanted.services.size() == 1 &&
             leaders == nullptr) {
    ++state_.asked;
    taken = call(*wanted.services.front()->service, source, publish);
  } else {
    taken = offer_to_all(account, source, publish, shown, wanted);
  }
  if (state_.asked > state_.check_at) [[unlikely]] {
    check_load(source);
  }
  return taken;
}

[[gnu::noinline]] bool Delivery::offer_to_all(Account& account, const MessageSource& source,
                                              const PublishCommand& publish,
                                              const PublishCommand& shown,
                                              const MatchResult& wanted) {
  const FanOut fan{step_, state_, account, source, publish, shown, wanted, *this};
  state_.asked += wanted.plain.size();
  const LeaderChoice leader =
      leaders == nullptr || (wanted.services.empty() && !publish.subject.starts_with("$JS."))
          ? LeaderChoice()
          : leaders->choose(account, source, publish, wanted);
  bool taken = offer_plain(fan, wanted);
  if (!wanted.peers.empty() || !wanted.queues.empty()) {
    state_.asked += wanted.peers.size() + wanted.queues.size();
    ++fan.state.stamp;
    for (Subscription* remote : wanted.peers) {
      if (remote->peer->may_take(source, *remote, publish.subject)) {
        choose_link(fan, *remote->peer);
        taken = taken || !remote->is_observer || publish.reply.empty();
        count_if_output(fan, *remote);
        if (leader.link != remote->peer && !needs_credit(*remote, leader, publish, wanted)) {
          continue;
        }
        if (const std::optional<GateId> gate =
                remote->peer->windows.count(*remote, publish, wanted.has_imported_streams)) {
          pause_if_closed(source, *gate);
        }
      }
    }
    taken = offer_queues(fan, wanted) || taken;
    send_over_links(fan, leader);
    for (const QueueMatch* const queue : fan.state.unserved) {
      taken = reroute_for_queue(step_, account, source, publish, *queue) || taken;
    }
    fan.state.unserved.clear();
    if (is_timed_reply(publish.subject)) [[unlikely]] {
      latency->on_remote_response(account, source, publish.subject);
    }
  }
  if (!fan.state.unfinished.empty()) [[unlikely]] {
    finish_mqtt_deliveries(fan);
  }
  if (!fan.state.imported.empty()) [[unlikely]] {
    send_imported(fan);
  }
  if (!fan.state.expired.empty()) [[unlikely]] {
    remove_expired(state_);
  }
  if (!wanted.services.empty()) [[unlikely]] {
    state_.asked += wanted.services.size();
    taken = call_services_as_chosen(source, publish, wanted, leader) || taken;
  }
  return taken;
}

}  // namespace rubus
