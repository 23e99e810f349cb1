#include "sim/timeline/leaderships.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace rubus::sim {

namespace {

constexpr std::int64_t stall_min_us = 250'000;

struct Term {
  Leadership leadership;
  bool has_ended = false;  // by the leader's own account
  bool is_removed = false;
  // When each follower that gave up on this leader had last heard from it.
  std::map<std::size_t, std::int64_t> last_heard;
};

using Terms = std::map<std::int64_t, Term>;
using TermsByGroup = std::map<std::pair<std::string, std::int64_t>, Terms>;

// The leader of the event's term, if the event names it.
std::optional<std::size_t> leader_shown_by(const Timeline& timeline, const TimedEvent& each) {
  const HistoryEvent& event = each.event;
  if (event.kind == EventKind::following || event.kind == EventKind::leader_lost) {
    return timeline.find_node(event.peer);
  }
  const bool leads = event.kind == EventKind::elected || event.kind == EventKind::stepped_down ||
                     (event.kind >= EventKind::sample && event.detail == "leader");
  return leads && event.group != 0 ? std::optional(each.node) : std::nullopt;
}

TermsByGroup collect_terms(const Timeline& timeline) {
  TermsByGroup groups;
  for (const TimedEvent& each : timeline.events) {
    const HistoryEvent& event = each.event;
    Terms& terms = groups[{each.stream, event.group}];
    if (const auto leader = leader_shown_by(timeline, each);
        leader && !terms.contains(event.term)) {
      const Span span{each.span().from, std::max(each.at, timeline.end)};
      terms[event.term].leadership = {each.stream, *leader, event.term, span, {}, {}};
    }
    if (event.kind == EventKind::group_removed && !terms.empty()) {
      terms.rbegin()->second.is_removed = true;
    }
    const auto found = terms.find(event.term);
    if (found == terms.end()) {
      continue;
    }
    Term& term = found->second;
    if (event.kind == EventKind::elected) {
      term.leadership.reason = event.detail;
    } else if (event.kind == EventKind::leader_lost) {
      term.last_heard[each.node] = each.span().from;
    } else if (event.kind == EventKind::following) {
      term.last_heard.erase(each.node);
      term.is_removed = false;
    } else if ((event.kind == EventKind::stepped_down || event.kind == EventKind::group_removed) &&
               each.node == term.leadership.node && !std::exchange(term.has_ended, true)) {
      term.leadership.span.to = each.at;
    }
  }
  return groups;
}

void merge_stalls(std::vector<Stall>& stalls) {
  std::stable_sort(stalls.begin(), stalls.end(),
                   [](const Stall& a, const Stall& b) { return a.span.from < b.span.from; });
  std::vector<Stall> merged;
  std::map<std::string, std::size_t> latest;
  for (Stall& stall : stalls) {
    const auto [entry, is_new] = latest.try_emplace(stall.stream);
    if (is_new || merged[entry->second].span.to + stall_min_us < stall.span.from) {
      entry->second = merged.size();
      merged.push_back(std::move(stall));
    } else {
      Stall& earlier = merged[entry->second];
      earlier.span.to = std::max(earlier.span.to, stall.span.to);
      earlier.is_leaderless = earlier.is_leaderless || stall.is_leaderless;
    }
  }
  stalls = std::move(merged);
}

using Failures = std::set<std::pair<std::size_t, std::int64_t>>;  // node and time

void add_terms(Terms& terms, const Failures& failures, Timeline& timeline) {
  for (auto entry = terms.begin(); entry != terms.end();) {
    Term& term = entry->second;
    Leadership& current = term.leadership;
    Leadership* const next = ++entry == terms.end() ? nullptr : &entry->second.leadership;
    if (const auto failure = failures.lower_bound({current.node, current.span.from});
        failure != failures.end() && failure->first == current.node) {
      current.span.to = std::min(current.span.to, failure->second);
    }
    Span gap{current.span.to, next != nullptr ? next->span.from : timeline.end};
    if (next != nullptr) {
      next->previous = current.node;
      // An isolated or paused leader learns late that it has been replaced.
      if (const auto heard = term.last_heard.find(next->node); heard != term.last_heard.end()) {
        gap.from = std::min(gap.from, heard->second);
      }
      if (!term.has_ended) {
        current.span.to = std::max(current.span.from, std::min(current.span.to, gap.to));
      }
    }
    if (gap.length() >= stall_min_us && (next != nullptr || !term.is_removed)) {
      timeline.stalls.push_back({current.stream, gap, true});
    }
    timeline.leaderships.push_back(current);
  }
}

// A stall is dated from the last heartbeat. If a fault follows at once, that is its real start.
void start_at_fault(const std::vector<Cause>& causes, Stall& stall) {
  const auto cause = std::partition_point(
      causes.begin(), causes.end(),
      [&stall](const Cause& each) { return each.span.from < stall.span.from; });
  if (stall.is_leaderless && cause != causes.end() &&
      cause->span.from < stall.span.from + stall_min_us) {
    stall.span.from = cause->span.from;
  }
}

}  // namespace

void infer_leaderships(Timeline& timeline) {
  Failures failures;
  for (const Cause& cause : timeline.causes) {
    if (cause.ends_leadership()) {
      failures.emplace(cause.node, cause.span.from);
    }
  }
  for (auto& [group, terms] : collect_terms(timeline)) {
    add_terms(terms, failures, timeline);
  }
  for (const TimedEvent& each : timeline.events) {
    if (each.event.kind == EventKind::commit_stalled) {
      timeline.stalls.push_back({each.stream, each.span(), false});
    }
  }
  for (Stall& stall : timeline.stalls) {
    start_at_fault(timeline.causes, stall);
  }
  merge_stalls(timeline.stalls);
  std::stable_sort(
      timeline.leaderships.begin(), timeline.leaderships.end(),
      [](const Leadership& a, const Leadership& b) { return a.span.from < b.span.from; });
}

}  // namespace rubus::sim
