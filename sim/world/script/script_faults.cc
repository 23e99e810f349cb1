#include "sim/world/script/script_faults.h"

#include <algorithm>
#include <tuple>

namespace rubus::sim {

void ScriptFaults::on_event(std::uint32_t node, const HistoryEvent& event) {
  if (event.kind != EventKind::elected && event.kind != EventKind::following) {
    return;
  }
  Group& group = groups_[event.stream];
  group.members.insert(node);
  if (event.kind == EventKind::elected && event.term > group.term) {
    if (group.term != 0 && group.leader != node && event.stream != meta_group_name) {
      leader_changes_.push_back(stage_.elapsed_us());
    }
    group.leader = node;
    group.term = event.term;
  }
}

// Prefers a replica that no other fault affects.
std::uint32_t ScriptFaults::choose_follower(const Group& group, const Numbers& taken) const {
  const auto rank = [&](const Node& node) {
    const std::uint32_t number = node.number();
    return std::tuple(number == group.leader, std::count(taken.begin(), taken.end(), number),
                      !group.members.contains(number), busy_until_[number] > stage_.now);
  };
  return std::min_element(nodes_.begin(), nodes_.end(),
                          [&](const Node& a, const Node& b) { return rank(a) < rank(b); })
      ->number();
}

ScriptFaults::Numbers ScriptFaults::resolve(const ScriptFault& fault) {
  Numbers numbers;
  for (const ScriptTarget& target : fault.targets) {
    switch (target.kind) {
      case ScriptTarget::Kind::node:
        numbers.push_back(target.node);
        break;
      case ScriptTarget::Kind::leader:
        numbers.push_back(groups_[target.stream].leader);
        break;
      case ScriptTarget::Kind::follower:
        numbers.push_back(choose_follower(groups_[target.stream], numbers));
        break;
      case ScriptTarget::Kind::all:
        for (const Node& node : nodes_) {
          numbers.push_back(node.number());
        }
        break;
    }
  }
  std::sort(numbers.begin(), numbers.end());
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  return numbers;
}

void ScriptFaults::inject(const ScriptFault& fault) {
  const ScriptAction& action = fault.action;
  const Numbers targets = resolve(fault);
  const bool needs_process = action.effect == ScriptAction::Effect::on_nodes &&
                             action.kind != FaultKind::partition &&
                             action.kind != FaultKind::one_way;
  std::string text(action.name);
  for (const std::uint32_t number : targets) {
    const Node& node = nodes_[number];
    text.append(number == targets.front() ? " " : " and ");
    text.append(stage_.scenario.nodes[number].server_name);
    text.append(needs_process && (!node.is_up() || node.is_leaving()) ? " (down, no effect)" : "");
    busy_until_[number] = std::max(busy_until_[number], stage_.now + microseconds(fault.for_us));
  }
  if (action.effect == ScriptAction::Effect::on_pair && targets.size() == 1) {
    text.append(" (both ends, no effect)");
  }
  text.append(action.has_amount ? " by " + rounded_duration_text(fault.by_us) : "");
  text.append(fault.for_us > 0 ? " for " + rounded_duration_text(fault.for_us) : "");
  const std::int64_t now = stage_.elapsed_us();
  stage_.result.history.faults.push_back({now, now + fault.for_us, text});
  apply(fault, targets);
}

void ScriptFaults::apply(const ScriptFault& fault, const Numbers& targets) {
  const ScriptAction& action = fault.action;
  const Instant end = stage_.now + microseconds(fault.for_us);
  if (action.effect == ScriptAction::Effect::on_pair ||
      (action.effect == ScriptAction::Effect::on_nodes && targets.size() < nodes_.size())) {
    faults_.play({action.kind, targets, {}, fault.for_us, fault.by_us});
    return;
  }
  // One by one, so that "partition all" isolates every node.
  for (const std::uint32_t number : targets) {
    Node& node = nodes_[number];
    if (action.effect == ScriptAction::Effect::on_nodes) {
      faults_.play({action.kind, {number}, {}, fault.for_us, 0});
    } else if (action.effect == ScriptAction::Effect::slow_disk) {
      node.slow_disks(microseconds(action.has_amount ? fault.by_us : fault.for_us), end);
    } else {
      node.jump_clock(microseconds(fault.by_us));
      if (fault.for_us > 0) {
        stage_.agenda.add(end, [&node, by = fault.by_us] { node.jump_clock(microseconds(-by)); });
      }
    }
  }
}

}  // namespace rubus::sim
