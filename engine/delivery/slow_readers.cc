// Delivery: whether the reader of a subject keeps up, on whichever server it is.
#include <algorithm>
#include <functional>

#include "engine/accounts/account_imports.h"
#include "engine/delivery.h"
#include "engine/delivery/remote_members.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/audience.h"
#include "engine/session/client_connection.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

[[gnu::noinline]] bool has_turn(const StepContext& step, Subscription& subscription,
                                std::size_t usual_limit, bool is_for_peer) {
  // The largest message must still fit.
  const Limits& limits = step.options->limits;
  const auto spare =
      static_cast<std::size_t>(std::max<std::int64_t>(limits.max_pending - limits.max_payload, 0));
  // A peer's turn is a whole window.
  const std::size_t divisor = is_for_peer ? 2 : 1;
  const Wire& wire = subscription.session->wire();
  return subscription.session->turns().has_turn(
      subscription.turn,
      {wire.sent_total(), wire.outbound().size(), std::min(4 * usual_limit, spare / 2) / divisor,
       spare / 2 / divisor + spare / 4, is_for_peer ? usual_limit : 0},
      step.now);
}

bool has_narrower_reader(const MatchResult& wanted, Focus focus) {
  const auto has_narrower = [focus](const std::vector<Subscription*>& subscriptions) {
    return std::ranges::any_of(subscriptions, [focus](const Subscription* each) {
      return !each->is_for_stream && each->focus > focus;
    });
  };
  return has_narrower(wanted.plain) || has_narrower(wanted.peers) ||
         std::ranges::any_of(wanted.queues, [&has_narrower](const QueueMatch& queue) {
           return has_narrower(queue.members) || has_narrower(queue.remotes) ||
                  has_narrower(queue.imported);
         });
}

// focus_of() ranks every service above a subject such as "orders.>", but a stream with that subject
// is the reader, on whichever server it is.
[[gnu::noinline]] bool is_as_narrow_as_streams(const MatchResult& wanted, Focus focus) {
  const auto is_wider_stream = [focus](const Subscription* each) {
    const ServiceKind kind = each->service->kind;
    return (kind == ServiceKind::stream || kind == ServiceKind::stand_in) && each->focus <= focus;
  };
  return !wanted.services.empty() && std::ranges::all_of(wanted.services, is_wider_stream) &&
         !has_narrower_reader(wanted, focus);
}

template <class Predicate>
bool has_member(const QueueMatch& queue, const Predicate& predicate) {
  return std::ranges::any_of(queue.members, predicate) ||
         std::ranges::any_of(queue.remotes, predicate) ||
         std::ranges::any_of(queue.imported, predicate);
}

// A reader behind a paused server may have moved, with the same subscription, to one that works.
// So may the leader of a stream.
[[gnu::noinline]] bool has_running_reader(const MatchResult& wanted, Focus focus) {
  const auto is_running = [focus](const Subscription* each) {
    return each->focus >= focus && !is_paused(each);
  };
  return std::ranges::any_of(wanted.plain, is_running) ||
         std::ranges::any_of(wanted.services, is_running) ||
         std::ranges::any_of(wanted.peers, is_running) ||
         std::ranges::any_of(wanted.queues, [&is_running](const QueueMatch& queue) {
           return !is_observer_queue(queue.name) && has_member(queue, is_running);
         });
}

// A stand-in pauses publishers while the stream changes its leader.
bool pauses_publishers(const FlowControl& flow, const Service& service) {
  return service.kind == ServiceKind::stand_in
             ? flow.is_closed(startup_gate + service.number)
             : service.kind == ServiceKind::stream && flow.is_closed(service.number);
}

// True if the reader is a stream that pauses its publishers. A stream that only observes the
// deliveries to another reader must not hold that one up.
[[gnu::noinline]] bool has_congested_stream(const FlowControl& flow, const MatchResult& wanted) {
  const auto is_congested = [&](const Subscription* each) {
    const Subscription& own = original_of(each);
    return own.kind == SubscriptionKind::service && pauses_publishers(flow, *own.service) &&
           !has_narrower_reader(wanted, each->focus);
  };
  return std::ranges::any_of(wanted.services, is_congested) ||
         (wanted.has_imported_streams && std::ranges::any_of(wanted.plain, is_congested));
}

}  // namespace

bool Delivery::is_filling(const MatchResult& wanted, const MessageSource& source) const {
  if (!step_.flow->is_idle() && has_congested_stream(*step_.flow, wanted)) [[unlikely]] {
    return true;
  }
  const std::size_t most =
      step_.memory.is_loaded()
          ? std::size_t{16} << 10U
          : std::min<std::size_t>(step_.memory.cap(shares::window) / 2,
                                  static_cast<std::size_t>(step_.options->limits.max_pending) / 4);
  const auto is_behind = [&](Subscription* subscription) {
    if (subscription->session != nullptr) {
      if (subscription->session->outbound().size() <= most) [[likely]] {
        subscription->turn = 0;
        return false;
      }
      return !has_turn(step_, *subscription, most, source.peer != nullptr);
    }
    const bool is_imported = subscription->kind == SubscriptionKind::shadow;
    Subscription& remote = is_imported ? *subscription->shadow->original : *subscription;
    if (remote.kind != SubscriptionKind::peer || remote.peer == source.peer ||
        !may_cross(source, remote.peer->role, is_imported)) {
      return false;
    }
    if (remote.peer->role.is_paused_route() && has_running_reader(wanted, subscription->focus)) {
      return false;
    }
    return remote.peer->wire.outbound().size() > most || remote.peer->readers.is_full(remote);
  };
  const auto is_slow_reader = [&](Subscription* subscription) {
    return is_behind(subscription) && (subscription->focus >= focus_of(wanted) ||
                                       is_as_narrow_as_streams(wanted, subscription->focus));
  };
  const auto are_all_slow = [&](const QueueMatch& queue) {
    // Members on paused servers get nothing while there are others.
    const bool has_running = has_member(queue, std::not_fn(is_paused));
    return !is_observer_queue(queue.name) && !has_member(queue, [&](Subscription* each) {
      return !(has_running && is_paused(each)) && !is_slow_reader(each);
    });
  };
  if (wanted.plain.size() == 1 && wanted.peers.empty() && wanted.queues.empty()) [[likely]] {
    return is_slow_reader(wanted.plain.front());
  }
  return std::ranges::any_of(wanted.plain, is_slow_reader) ||
         std::ranges::any_of(wanted.peers, is_slow_reader) ||
         std::ranges::any_of(wanted.queues, are_all_slow);
}

bool Delivery::has_only_paused_readers(const MatchResult& wanted) {
  const auto is_only_reader = [&wanted](const Subscription* each) {
    return is_paused(each) && !has_running_reader(wanted, each->focus);
  };
  return std::ranges::any_of(wanted.peers, is_only_reader) ||
         std::ranges::any_of(wanted.plain, is_only_reader);
}

void Delivery::count_output(const MatchResult& wanted, std::size_t bytes) {
  for (Subscription* const remote : wanted.peers) {
    remote->peer->readers.count(*remote, bytes);
  }
}

}  // namespace rubus
