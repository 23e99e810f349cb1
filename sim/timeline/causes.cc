#include "sim/timeline/causes.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "sim/timeline/downtime.h"

namespace rubus::sim {

namespace {

using Causes = std::vector<Cause>;

struct CauseWords {
  std::string_view label;
  std::string_view predicate;
  std::optional<EventKind> event = {};  // that reports it directly
};

constexpr auto cause_words = std::to_array<CauseWords>({
    {"crash", "ended without a shutdown and was down"},
    {"power loss", "went silent, as in a power loss, and was down"},
    {"stopped", "was shut down"},
    {"lost volume", "lost its data and was down"},
    {"store failed", "could not use its store"},
    {"paused", "did not run", EventKind::paused},
    {"partition", "was cut off from its peers"},
    {"link down", "could not reach"},
    {"slow disk", "had a slow disk", EventKind::slow_io},
    {"disk errors", "had disk errors", EventKind::failed_io},
    {"disk full", "had a full disk"},
    {"CPU throttled", "was short of CPU", EventKind::throttled},
    {"memory pressure", "was short of memory", EventKind::memory_pressure},
    {"back-pressure", "slowed publishers down", EventKind::back_pressure},
    {"clock step", "stepped its clock by", EventKind::clock_step},
});
static_assert(cause_words.size() == static_cast<std::size_t>(Cause::Kind::clock_step) + 1);

void sort_by_start(Causes& causes) {
  std::stable_sort(causes.begin(), causes.end(),
                   [](const Cause& a, const Cause& b) { return a.span.from < b.span.from; });
}

// Joins repeated reports of one condition, and the two views of one link.
Causes merge_overlapping(Causes causes) {
  sort_by_start(causes);
  Causes merged;
  std::map<std::tuple<Cause::Kind, std::size_t, std::size_t>, std::size_t> latest;
  for (Cause& cause : causes) {
    const auto [entry, is_new] = latest.try_emplace({cause.kind, cause.node, cause.peer});
    if (is_new || merged[entry->second].span.to + 1 < cause.span.from) {
      entry->second = merged.size();
      merged.push_back(std::move(cause));
    } else {
      Cause& earlier = merged[entry->second];
      earlier.span.to = std::max(earlier.span.to, cause.span.to);
      earlier.amount = std::max(earlier.amount, cause.amount);
    }
  }
  return merged;
}

Causes find_conditions(const Timeline& timeline) {
  Causes causes;
  std::map<std::size_t, std::size_t> open;  // by node: a failed store or a full disk
  for (const TimedEvent& each : timeline.events) {
    const HistoryEvent& event = each.event;
    for (std::size_t kind = 0; kind < cause_words.size(); ++kind) {
      if (cause_words[kind].event == event.kind) {
        causes.push_back({static_cast<Cause::Kind>(kind), each.node, each.span(),
                          event.latency_us + event.step_us});
      }
    }
    const bool is_full = event.kind == EventKind::disk_full;
    const bool opens = is_full || event.kind == EventKind::store_failed;
    if (const auto found = open.find(each.node); found != open.end()) {
      Cause& cause = causes[found->second];
      const EventKind end =
          cause.kind == Cause::Kind::disk_full ? EventKind::disk_available : EventKind::store_ready;
      if (opens || event.kind == end || event.kind == EventKind::started) {
        cause.span.to = each.at;
        open.erase(found);
      }
    }
    if (opens) {
      open[each.node] = causes.size();
      causes.push_back({is_full ? Cause::Kind::disk_full : Cause::Kind::store_failed,
                        each.node,
                        {each.at, std::max(each.at, timeline.end)},
                        0,
                        0,
                        event.detail});
    }
  }
  return merge_overlapping(std::move(causes));
}

// Replication connections notice a failure much sooner than routes, which only stand in for them.
Causes find_link_outages(const Timeline& timeline) {
  const bool has_links =
      std::any_of(timeline.events.begin(), timeline.events.end(),
                  [](const TimedEvent& each) { return each.event.kind == EventKind::link_up; });
  Causes outages;
  std::map<std::pair<std::size_t, std::size_t>, std::size_t> open;
  for (const TimedEvent& each : timeline.events) {
    const EventKind kind = each.event.kind;
    const std::optional<std::size_t> peer = timeline.find_node(each.event.peer);
    if (!peer) {
      continue;
    }
    const std::pair<std::size_t, std::size_t> ends = std::minmax(each.node, *peer);
    const auto found = open.find(ends);
    if (kind == EventKind::peer_silent) {
      outages.push_back({Cause::Kind::link, ends.first, each.span(), 0, ends.second});
    } else if (kind == (has_links ? EventKind::link_down : EventKind::route_down) &&
               found == open.end()) {
      open[ends] = outages.size();
      const Span span{failure_time(each), std::max(each.at, timeline.end)};
      outages.push_back({Cause::Kind::link, ends.first, span, 0, ends.second});
    } else if (kind == (has_links ? EventKind::link_up : EventKind::route_up) &&
               found != open.end()) {
      outages[found->second].span.to = each.at;
      open.erase(found);
    }
  }
  std::erase_if(outages, [&timeline](const Cause& outage) {  // a connection was merely replaced
    return outage.span.length() < second_us / 20 && outage.span.to < timeline.end;
  });
  return merge_overlapping(std::move(outages));
}

// The times at which nodes were down, paused or without a store.
class Absences {
 public:
  explicit Absences(const Causes& causes) {
    for (const Cause& cause : causes) {
      if (cause.kind <= Cause::Kind::paused) {
        by_start_.emplace(std::pair(cause.node, cause.span.from), cause);
      }
    }
  }

  // Peers date a failure from the last message, which may be a second earlier.
  const Cause* near(std::size_t node, std::int64_t at) const {
    auto entry = by_start_.upper_bound({node, at + second_us});
    for (int tries = 0; tries < 4 && entry != by_start_.begin(); ++tries) {
      const Cause& cause = (--entry)->second;
      if (cause.node == node && at <= cause.span.to + second_us / 2) {
        return &cause;
      }
    }
    return nullptr;
  }

 private:
  std::multimap<std::pair<std::size_t, std::int64_t>, Cause> by_start_;
};

// The outages from `first` on that isolate `node` from most of its peers; empty if they do not.
std::vector<std::size_t> find_isolation(const Causes& outages, std::size_t first, std::size_t node,
                                        std::size_t nodes) {
  std::vector<std::size_t> found;
  const Span& span = outages[first].span;
  for (std::size_t at = first;
       at < outages.size() && outages[at].span.from <= std::min(span.to, span.from + 2 * second_us);
       ++at) {
    if (outages[at].node == node || outages[at].peer == node) {
      found.push_back(at);
    }
  }
  return found.size() >= 2 && 2 * found.size() >= nodes ? found : std::vector<std::size_t>();
}

void add_network_faults(const Timeline& timeline, const Absences& absences, Causes& causes) {
  Causes outages = find_link_outages(timeline);
  std::erase_if(outages, [&absences](const Cause& outage) {
    return absences.near(outage.node, outage.span.from) != nullptr ||
           absences.near(outage.peer, outage.span.from) != nullptr;
  });
  std::set<std::size_t> explained;
  Causes found;
  for (std::size_t first = 0; first < outages.size(); ++first) {
    for (const std::size_t node : {outages[first].node, outages[first].peer}) {
      const auto parts = find_isolation(outages, first, node, timeline.nodes.size());
      Span span = outages[first].span;
      for (const std::size_t part : parts) {
        explained.insert(part);
        span = {outages[part].span.from, std::min(span.to, outages[part].span.to)};
      }
      if (!parts.empty()) {
        found.push_back({Cause::Kind::partition, node, {span.from, std::max(span.from, span.to)}});
      }
    }
    if (!explained.contains(first)) {
      found.push_back(outages[first]);
    }
  }
  for (Cause& cause : merge_overlapping(std::move(found))) {
    causes.push_back(std::move(cause));
  }
}

}  // namespace

std::vector<Cause> infer_causes(const Timeline& timeline) {
  Causes causes = infer_downtime(timeline);
  for (Cause& cause : find_conditions(timeline)) {
    causes.push_back(std::move(cause));
  }
  const Absences absences(causes);
  std::erase_if(causes, [&absences](const Cause& cause) {
    const Cause* const absence = absences.near(cause.node, cause.span.from);
    return absence != nullptr &&
           ((cause.kind == Cause::Kind::slow_disk && absence->kind == Cause::Kind::paused &&
             cause.span.length() <= absence->span.length() + second_us / 2) ||
            (cause.kind == Cause::Kind::disk_errors && absence->kind == Cause::Kind::store_failed));
  });
  add_network_faults(timeline, absences, causes);
  sort_by_start(causes);
  return causes;
}

std::string_view cause_label(Cause::Kind kind) {
  return cause_words[static_cast<std::size_t>(kind)].label;
}

std::string cause_text(const Timeline& timeline, const Cause& cause) {
  std::string text = timeline.nodes[cause.node] + " ";
  text.append(cause_words[static_cast<std::size_t>(cause.kind)].predicate);
  if (cause.kind == Cause::Kind::clock_step) {
    return text + " " + rounded_duration_text(cause.amount);
  }
  text.append(cause.kind == Cause::Kind::link ? " " + timeline.nodes[cause.peer] : "");
  if (cause.span.to == timeline.end) {
    text.append(" until the end of the history");
  } else if (cause.span.length() > 0) {
    text.append(" for ").append(rounded_duration_text(cause.span.length()));
  }
  text.append(cause.amount > 0 ? " (longest wait " + rounded_duration_text(cause.amount) + ")"
                               : "");
  return cause.detail.empty() ? text : text + " (" + cause.detail + ")";
}

}  // namespace rubus::sim
