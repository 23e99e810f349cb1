#include "sim/timeline/downtime.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace rubus::sim {

namespace {

// What is known of one process, from its own events and those of its peers.
struct Lifetime {
  Span alive;
  bool has_history = false;
  bool is_end_exact = false;
  bool has_stopped = false;
  bool is_stopping = false;
  std::int64_t store = 0;
  // Connections by the peer's run and by whether they are routes.
  using Link = std::pair<std::int64_t, bool>;
  std::set<Link> seen_closed;                        // by the process itself
  std::map<Link, const TimedEvent*> closed_by_peer;  // and never established again
};

class Lifetimes {
 public:
  explicit Lifetimes(const Timeline& timeline) : timeline_(timeline) {
    for (const TimedEvent& each : timeline.events) {
      add_own(each);
      if (each.event.kind >= EventKind::link_up && each.event.kind <= EventKind::route_down) {
        add_link(each);
      }
    }
  }

  // In the order of their starts.
  std::vector<const Lifetime*> of_node(std::size_t node) const {
    std::vector<const Lifetime*> found;
    for (auto at = all_.lower_bound({node, 0}); at != all_.end() && at->first.first == node; ++at) {
      found.push_back(&at->second);
    }
    std::stable_sort(found.begin(), found.end(), [](const Lifetime* a, const Lifetime* b) {
      return a->alive.from < b->alive.from;
    });
    return found;
  }

 private:
  Lifetime& find(std::size_t node, std::int64_t run, std::int64_t at) {
    const auto [entry, is_new] = all_.try_emplace({node, run});
    if (is_new) {
      entry->second.alive = {at, at};
    }
    return entry->second;
  }

  void add_own(const TimedEvent& each) {
    const HistoryEvent& event = each.event;
    Lifetime& life = find(each.node, event.run, each.at);
    life.has_history = true;
    life.alive.to = std::max(life.alive.to, each.at);
    life.has_stopped = life.has_stopped || event.kind == EventKind::stopped;
    life.is_end_exact = life.is_end_exact || event.kind == EventKind::invariant_failed;
    life.is_stopping = life.is_stopping || event.kind == EventKind::stopping;
    const auto& uptimes = timeline_.history.final_uptimes;
    if (const auto known = uptimes.find(event.run); known != uptimes.end()) {
      life.alive.to = std::max(each.at, each.at - event.uptime_us + known->second);
      life.is_end_exact = timeline_.history.is_simulated;
    }
  }

  void add_link(const TimedEvent& each) {
    const HistoryEvent& event = each.event;
    const std::optional<std::size_t> node = timeline_.find_node(event.peer);
    if (!node) {
      return;
    }
    const bool is_route = event.kind >= EventKind::route_up;
    Lifetime& own = find(each.node, event.run, each.at);
    Lifetime& peer = find(*node, event.peer_run, each.span().from);
    if (event.kind == EventKind::link_up || event.kind == EventKind::route_up) {
      own.seen_closed.erase({event.peer_run, is_route});
      peer.closed_by_peer.erase({event.run, is_route});
      peer.alive.to = std::max(peer.alive.to, each.at);
      peer.store = is_route ? peer.store : event.peer_store;
    } else {
      own.seen_closed.insert({event.peer_run, is_route});
      if (!own.is_stopping) {
        peer.closed_by_peer[{event.run, is_route}] = &each;
      }
    }
  }

  const Timeline& timeline_;
  std::map<std::pair<std::size_t, std::int64_t>, Lifetime> all_;
};

// The first peer to lose a connection that the process itself never saw closed.
const TimedEvent* find_witness(const Lifetime& life) {
  const TimedEvent* witness = nullptr;
  for (const auto& [link, closed] : life.closed_by_peer) {
    if (!life.seen_closed.contains(link) && closed->at >= life.alive.to - second_us / 10 &&
        (witness == nullptr || closed->at < witness->at)) {
      witness = closed;
    }
  }
  return witness;
}

std::optional<Cause> downtime_after(const Lifetime& life, const Lifetime* next, std::size_t node,
                                    std::int64_t end) {
  const TimedEvent* const witness = find_witness(life);
  Cause cause{Cause::Kind::crash, node, {life.alive.to, next != nullptr ? next->alive.from : end}};
  if (life.has_stopped) {
    cause.kind = Cause::Kind::stop;
  } else if (witness != nullptr) {
    const std::int64_t failed_at = failure_time(*witness);
    const bool was_silent = failed_at != witness->at || witness->at > cause.span.to;
    cause.kind = was_silent ? Cause::Kind::power_loss : Cause::Kind::crash;
    if (!life.is_end_exact) {
      cause.span.from = std::max(cause.span.from, was_silent ? witness->span().from : failed_at);
    }
    cause.detail = life.has_history ? "" : "as its peers saw it";
  } else if (next == nullptr && !life.is_end_exact) {
    return std::nullopt;
  } else if (!life.is_end_exact) {
    cause.detail = "counted from its last event";
  }
  if (next != nullptr && life.store != 0 && next->store != 0 && life.store != next->store) {
    cause.kind = Cause::Kind::lost_volume;
  }
  cause.span.from = std::min(cause.span.from, cause.span.to);
  return cause;
}

}  // namespace

std::int64_t failure_time(const TimedEvent& closed) {
  return closed.event.detail == "Stale Connection" ? closed.span().from : closed.at;
}

std::vector<Cause> infer_downtime(const Timeline& timeline) {
  const Lifetimes lifetimes(timeline);
  std::vector<Cause> causes;
  for (std::size_t node = 0; node < timeline.nodes.size(); ++node) {
    const std::vector<const Lifetime*> lives = lifetimes.of_node(node);
    for (std::size_t at = 0; at < lives.size(); ++at) {
      const Lifetime* const next = at + 1 < lives.size() ? lives[at + 1] : nullptr;
      if (auto cause = downtime_after(*lives[at], next, node, timeline.end)) {
        causes.push_back(std::move(*cause));
      }
    }
  }
  return causes;
}

}  // namespace rubus::sim
