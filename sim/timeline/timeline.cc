#include "sim/timeline/timeline.h"

#include <algorithm>
#include <map>
#include <utility>

#include "sim/timeline/causes.h"
#include "sim/timeline/clock_alignment.h"
#include "sim/timeline/leaderships.h"

namespace rubus::sim {

namespace {

// A node does not know a stream's name before it has read the metadata, or after a deletion.
void name_streams(std::vector<TimedEvent>& events) {
  std::map<std::int64_t, std::string> by_group;
  for (TimedEvent& each : events) {
    const HistoryEvent& event = each.event;
    const bool is_default = event.account.empty() || event.account == "$G";
    each.stream = is_default ? event.stream : event.account + "/" + event.stream;
    if (!each.stream.empty()) {
      by_group[event.group] = each.stream;
    }
  }
  for (TimedEvent& each : events) {
    if (const std::int64_t group = each.event.group; each.stream.empty() && group != 0) {
      each.stream = by_group.try_emplace(group, "group " + std::to_string(group)).first->second;
    }
  }
}

// A server that waits for a quorum records nothing, so the history lasts until it was saved.
std::int64_t find_end(const std::vector<TimedEvent>& events, const Incident& incident) {
  constexpr std::int64_t silence_max_us = second_us * 86'400 * 3650;
  std::map<std::size_t, const TimedEvent*> last_events;
  for (const TimedEvent& each : events) {
    last_events[each.node] = &each;
  }
  std::int64_t end = events.back().at;
  for (const auto& [node, last] : last_events) {
    const std::int64_t wall = last->event.wall_us;
    if (const std::int64_t saved = incident.nodes[node].saved_us; wall >= 0 && saved > wall) {
      end = std::max(end, last->at + std::min(saved - wall, silence_max_us));
    }
  }
  return end;
}

}  // namespace

std::optional<std::size_t> Timeline::find_node(const std::string& name) const {
  const auto found = std::find(nodes.begin(), nodes.end(), name);
  if (found == nodes.end()) {
    return std::nullopt;
  }
  return static_cast<std::size_t>(found - nodes.begin());
}

Timeline build_timeline(RunHistory history) {
  Timeline timeline;
  Incident incident = std::exchange(history.incident, {});
  for (const std::string& name : incident.missing_nodes()) {
    if (incident.nodes.size() < incident_nodes_max) {
      incident.node(name);
      timeline.notes.push_back("The history of " + name +
                               " is missing; its lane shows what its peers saw.");
    }
  }
  std::stable_sort(incident.nodes.begin(), incident.nodes.end(),
                   [](const NodeHistory& a, const NodeHistory& b) { return a.name < b.name; });
  for (const NodeHistory& node : incident.nodes) {
    timeline.nodes.push_back(node.name);
  }
  Alignment alignment = align_clocks(incident, history.is_simulated);
  timeline.events = std::move(alignment.events);
  timeline.notes.insert(timeline.notes.end(), alignment.notes.begin(), alignment.notes.end());
  name_streams(timeline.events);
  if (history.is_simulated) {
    timeline.window = {history.start, std::max(history.start, history.end)};
  } else if (!timeline.events.empty()) {
    timeline.window = {timeline.events.front().at, find_end(timeline.events, incident)};
  }
  timeline.end = timeline.window.to;
  timeline.history = std::move(history);
  timeline.causes = infer_causes(timeline);
  infer_leaderships(timeline);
  return timeline;
}

}  // namespace rubus::sim
