#include "sim/timeline/clock_alignment.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <tuple>
#include <utility>

namespace rubus::sim {

namespace {

constexpr std::int64_t clock_tolerance_us = 100'000;  // a message may take this long
constexpr std::int64_t aligned_time_max = std::int64_t{1} << 53U;

std::int64_t bounded_time(std::int64_t at) {
  return std::clamp(at, -aligned_time_max, aligned_time_max);
}

class ClockAligner {
 public:
  explicit ClockAligner(const Incident& incident);

  void shift_processes();
  void order_restarts();
  Alignment finish();

 private:
  struct Process {
    std::size_t first = 0;  // its range in events_
    std::size_t last = 0;
    std::int64_t start = 0;  // by its own clock, as of its last event
    std::int64_t shift = 0;
    std::optional<std::size_t> component;
    // By other process: the shifts, relative to this one, that would make messages instantaneous.
    std::map<std::size_t, std::vector<std::int64_t>> differences;
  };

  void add_node(std::size_t node, const NodeHistory& history);
  void match_messages();
  void shift_component(std::size_t root);
  void order_messages();
  std::int64_t time_of(std::size_t event) const {
    const Process& process = processes_[process_of_[event]];
    return bounded_time(process.start + process.shift + events_[event].event.uptime_us);
  }
  std::size_t node_of(const Process& process) const { return events_[process.first].node; }

  const Incident& incident_;
  std::vector<TimedEvent> events_;  // by node, process and uptime
  std::vector<std::size_t> process_of_;
  std::vector<Process> processes_;
  std::map<std::size_t, std::size_t> senders_;  // by the event that a message caused
};

ClockAligner::ClockAligner(const Incident& incident) : incident_(incident) {
  for (std::size_t node = 0; node < incident.nodes.size(); ++node) {
    add_node(node, incident.nodes[node]);
  }
  match_messages();
}

void ClockAligner::add_node(std::size_t node, const NodeHistory& history) {
  std::map<std::int64_t, std::size_t> ranks;  // of runs, by first appearance
  std::map<std::tuple<std::size_t, std::int64_t, std::int64_t>, const HistoryEvent*> ordered;
  for (const HistoryEvent& event : history.events) {
    const std::size_t rank = ranks.emplace(event.run, ranks.size()).first->second;
    ordered[{rank, event.uptime_us, event.sequence}] = &event;
  }
  for (const auto& [key, event] : ordered) {
    if (events_.empty() || events_.back().node != node || events_.back().event.run != event->run) {
      processes_.emplace_back().first = events_.size();
    }
    processes_.back().last = events_.size();
    processes_.back().start = event->wall_us - event->uptime_us;
    process_of_.push_back(processes_.size() - 1);
    events_.push_back({0, node, {}, *event});
  }
}

void ClockAligner::match_messages() {
  // Kind, then link and run, or group and term, then the node's name.
  using Key = std::tuple<EventKind, std::int64_t, std::int64_t, std::string_view>;
  std::map<Key, std::size_t> known;
  for (std::size_t at = 0; at < events_.size(); ++at) {
    const HistoryEvent& event = events_[at].event;
    if (event.link != 0) {
      known.emplace(Key{event.kind, event.link, event.run, {}}, at);
    } else if (event.kind == EventKind::candidate || event.kind == EventKind::elected) {
      known.emplace(
          Key{event.kind, event.group, event.term, incident_.nodes[events_[at].node].name}, at);
    }
  }
  for (std::size_t at = 0; at < events_.size(); ++at) {
    const HistoryEvent& event = events_[at].event;
    const bool is_vote = event.kind == EventKind::voted;
    const bool is_raft = is_vote || event.kind == EventKind::following;
    const EventKind cause = is_vote ? EventKind::candidate : EventKind::elected;
    const auto other = known.find(is_raft ? Key{cause, event.group, event.term, event.peer}
                                          : Key{event.kind, event.link, event.peer_run, {}});
    if (other == known.end() || events_[other->second].node == events_[at].node) {
      continue;
    }
    if (is_raft) {
      senders_[at] = other->second;
    }
    // A follower may hear of a leader at any time, and a vote request waits for an fsync, so votes
    // only stand in for handshakes that the history no longer has.
    const std::size_t own = process_of_[at];
    const std::size_t peer = process_of_[other->second];
    if (!is_raft || (is_vote && !processes_[own].differences.contains(peer))) {
      processes_[own].differences[peer].push_back(time_of(at) - time_of(other->second));
      processes_[peer].differences[own].push_back(time_of(other->second) - time_of(at));
    }
  }
}

void ClockAligner::shift_processes() {
  for (std::size_t root = 0; root < processes_.size(); ++root) {
    if (!processes_[root].component) {
      shift_component(root);
    }
  }
}

// Aligns all processes that messages connect, then adopts the clock that most nodes agree with. In
// a tie the latest clock wins, because a machine without a clock boots in the past.
void ClockAligner::shift_component(std::size_t root) {
  std::vector<std::size_t> members = {root};
  std::map<std::int64_t, std::set<std::size_t>> nodes_by_shift;
  processes_[root].component = root;
  for (std::size_t next = 0; next < members.size(); ++next) {
    Process& process = processes_[members[next]];
    nodes_by_shift[process.shift].insert(node_of(process));
    for (auto& [peer, differences] : process.differences) {
      if (processes_[peer].component) {
        continue;
      }
      // A delayed message is more likely than a clock that is wrong only at times.
      std::sort(differences.begin(), differences.end());
      const bool agrees =
          differences.front() <= clock_tolerance_us && differences.back() >= -clock_tolerance_us;
      const std::int64_t shift =
          bounded_time(process.shift + (agrees ? 0 : differences[differences.size() / 2]));
      const auto near = nodes_by_shift.lower_bound(shift - clock_tolerance_us);
      const bool is_near =
          near != nodes_by_shift.end() && near->first <= shift + clock_tolerance_us;
      processes_[peer].shift = is_near ? near->first : shift;
      processes_[peer].component = root;
      nodes_by_shift.try_emplace(processes_[peer].shift);
      members.push_back(peer);
    }
  }
  const auto majority = std::max_element(
      nodes_by_shift.begin(), nodes_by_shift.end(),
      [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
  for (const std::size_t member : members) {
    processes_[member].shift -= majority->first;
  }
}

// A process starts after the one before it has ended, even if every clock was reset meanwhile.
void ClockAligner::order_restarts() {
  std::map<std::size_t, std::vector<std::size_t>> components;
  for (std::size_t at = 0; at < processes_.size(); ++at) {
    components[*processes_[at].component].push_back(at);
  }
  for (std::size_t at = 1; at < processes_.size(); ++at) {
    const Process& before = processes_[at - 1];
    const Process& process = processes_[at];
    const std::int64_t overlap = time_of(before.last) - process.start - process.shift;
    if (node_of(before) == node_of(process) && before.component != process.component &&
        overlap > 0) {
      for (const std::size_t member : components[*process.component]) {
        processes_[member].shift = bounded_time(processes_[member].shift + overlap + second_us);
      }
    }
  }
}

// What remains is drift and skew within the tolerance: each effect moves to just after its cause.
void ClockAligner::order_messages() {
  constexpr int passes_max = 32;
  bool has_moved = true;
  for (int pass = 0; has_moved && pass < passes_max; ++pass) {
    has_moved = false;
    for (std::size_t at = 0; at < events_.size(); ++at) {
      std::int64_t earliest = events_[at].at;
      if (at > 0 && process_of_[at - 1] == process_of_[at]) {
        earliest = std::max(earliest, events_[at - 1].at);
      }
      if (const auto sender = senders_.find(at); sender != senders_.end()) {
        earliest = std::max(earliest, events_[sender->second].at + 1);
      }
      has_moved = std::exchange(events_[at].at, earliest) != earliest || has_moved;
    }
  }
}

Alignment ClockAligner::finish() {
  Alignment alignment;
  for (std::size_t at = 0; at < events_.size(); ++at) {
    events_[at].at = time_of(at);
  }
  order_messages();
  std::map<std::size_t, std::int64_t> largest_shifts;
  for (const Process& process : processes_) {
    alignment.starts[events_[process.first].event.run] = process.start + process.shift;
    std::int64_t& largest = largest_shifts[node_of(process)];
    largest = std::abs(process.shift) > std::abs(largest) ? process.shift : largest;
  }
  for (const auto& [node, shift] : largest_shifts) {
    if (shift != 0) {
      alignment.notes.push_back("The clock of " + incident_.nodes[node].name + " was " +
                                rounded_duration_text(std::abs(shift)) +
                                (shift > 0 ? " behind" : " ahead") +
                                "; its events are placed by causality.");
    }
  }
  alignment.events = std::move(events_);
  std::stable_sort(alignment.events.begin(), alignment.events.end(),
                   [](const TimedEvent& a, const TimedEvent& b) { return a.at < b.at; });
  return alignment;
}

}  // namespace

Alignment align_clocks(const Incident& incident, bool are_clocks_exact) {
  ClockAligner aligner(incident);
  if (!are_clocks_exact) {
    aligner.shift_processes();
    aligner.order_restarts();
  }
  return aligner.finish();
}

}  // namespace rubus::sim
