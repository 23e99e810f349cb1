#include "sim/world/script/script_runner.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr Duration script_tick = milliseconds(50);

// One response can wait for a whole queue of disk operations.
Duration patience_for(const Knobs& knobs) {
  return seconds(60) + microseconds(knobs.disk_us + knobs.peer_latency_us) * 1000;
}

}  // namespace

ScriptRunner::ScriptRunner(Stage& stage, Nodes& nodes, Faults& faults)
    : stage_(stage),
      nodes_(nodes),
      script_(*stage.scenario.script),
      faults_(stage, nodes, faults),
      patience_(patience_for(stage.scenario.knobs)),
      deadline_(stage.now + patience_) {
  for (const ScriptLoad& load : script_.loads) {
    publishers_.emplace_back(stage, nodes, load);
  }
  stage_.agenda.add(stage_.now + script_tick, [this] { tick(); });
}

void ScriptRunner::on_ready(const Wire& wire) {
  for (SteadyPublisher& publisher : publishers_) {
    publisher.on_ready(wire);
  }
}

void ScriptRunner::on_step(std::uint32_t node, const ShardStep& step) {
  for (const HistoryEvent& event : step.output.events) {
    faults_.on_event(node, event);
  }
}

void ScriptRunner::tick() {
  std::uint64_t progress = 0;
  for (SteadyPublisher& publisher : publishers_) {
    publisher.tick();
    const ReadBack::Outcome read = publisher.read_back();
    progress += publisher.outcome().acknowledged + read.confirmed + read.lost;
  }
  if (std::exchange(progress_, progress) != progress && phase_ >= Phase::draining) {
    deadline_ = stage_.now + patience_;
  }
  advance();
  if (!is_done()) {
    stage_.agenda.add(stage_.now + script_tick, [this] { tick(); });
  }
}

void ScriptRunner::enter(Phase phase, Duration limit) {
  phase_ = phase;
  deadline_ = stage_.now + limit;
}

void ScriptRunner::advance() {
  const auto busy = std::find_if(publishers_.begin(), publishers_.end(),
                                 [](const SteadyPublisher& each) { return !each.is_idle(); });
  const bool is_quiet =
      busy == publishers_.end() && std::all_of(nodes_.begin(), nodes_.end(), [](const Node& node) {
        return node.is_up() && !node.is_leaving();
      });
  const bool is_due = stage_.now >= deadline_;
  if (phase_ == Phase::creating && busy == publishers_.end()) {
    enter(Phase::settling, seconds(2));
  } else if (phase_ == Phase::creating && is_due) {
    stage_.violate("a stream could not be created within " +
                   rounded_duration_text(patience_.nanoseconds / 1000) + ": " + busy->last_error());
  } else if (phase_ == Phase::settling && is_due) {
    start();
    enter(Phase::running, microseconds(script_.length_us) + script_tick * 5);
  } else if (phase_ == Phase::running && is_due) {
    enter(Phase::draining, patience_);
  } else if (phase_ == Phase::draining && (is_quiet || is_due)) {
    end_us_ = stage_.elapsed_us();
    for (SteadyPublisher& publisher : publishers_) {
      publisher.verify(patience_ / 2);
    }
    enter(Phase::verifying, patience_);
  } else if (phase_ == Phase::verifying && (is_quiet || is_due)) {
    std::for_each(publishers_.begin(), publishers_.end(), [](auto& each) { each.close(); });
    enter(Phase::done, {});
  }
}

void ScriptRunner::start() {
  stage_.result.history.start = stage_.elapsed_us();
  for (SteadyPublisher& publisher : publishers_) {
    publisher.publish_for(script_.length_us);
  }
  for (const ScriptFault& fault : script_.faults) {
    stage_.agenda.add(stage_.now + microseconds(fault.at_us),
                      [this, &fault] { faults_.inject(fault); });
  }
}

void ScriptRunner::judge(Instant /*now*/) {
  RunHistory& history = stage_.result.history;
  history.end = end_us_;
  for (const SteadyPublisher& publisher : publishers_) {
    const std::vector<ClientWait>& waits = publisher.outcome().waits;
    history.waits.insert(history.waits.end(), waits.begin(), waits.end());
  }
  for (const Expectation& expectation : script_.expectations) {
    Verdict verdict = evaluate(expectation);
    verdict.text = "expect " + expectation.text +
                   (verdict.is_inconclusive ? ": inconclusive: " : ": ") + verdict.text;
    if (!verdict.holds) {
      violations.push_back(verdict.text);
    }
    history.verdicts.push_back(std::move(verdict));
  }
}

Verdict ScriptRunner::evaluate(const Expectation& expectation) const {
  using Kind = Expectation::Kind;
  if (expectation.kind == Kind::no_loss) {
    return evaluate_loss();
  }
  if (expectation.kind == Kind::latency) {
    const SteadyPublisher::Outcome& worst =
        std::max_element(publishers_.begin(), publishers_.end(), [](const auto& a, const auto& b) {
          return a.outcome().highest_latency < b.outcome().highest_latency;
        })->outcome();
    return {worst.highest_latency < expectation.limit_us, worst.highest_latency_at,
            "the highest was " + rounded_duration_text(worst.highest_latency)};
  }
  if (expectation.kind == Kind::leader_change || expectation.kind == Kind::no_leader_change) {
    std::vector<std::int64_t> changes = faults_.leader_changes();
    std::erase_if(changes, [this](std::int64_t at) {
      return at < stage_.result.history.start || at > end_us_;
    });
    return {changes.empty() == (expectation.kind == Kind::no_leader_change),
            changes.empty() ? end_us_ : changes.front(), number_text(changes.size()) + " occurred"};
  }
  return evaluate_waits(expectation);
}

Verdict ScriptRunner::evaluate_loss() const {
  std::uint64_t acknowledged = 0;
  std::uint64_t confirmed = 0;
  std::uint64_t lost = 0;
  std::int64_t at = end_us_;
  std::string last_error;
  for (const SteadyPublisher& publisher : publishers_) {
    const ReadBack::Outcome read = publisher.read_back();
    acknowledged += publisher.outcome().acknowledged;
    confirmed += read.confirmed;
    lost += read.lost;
    at = read.lost > 0 ? std::min(at, read.first_lost_at) : at;
    last_error = publisher.is_idle() ? last_error : read.last_error;
  }
  const std::string of_all = " of " + number_text(acknowledged);
  if (lost > 0) {
    const bool is_complete = confirmed + lost == acknowledged;
    return {false, at, (is_complete ? "" : "at least ") + number_text(lost) + of_all + " are lost"};
  }
  if (confirmed < acknowledged) {
    return {false, at,
            "read " + number_text(confirmed) + of_all +
                " messages and none was missing, but the others cannot be read: " + last_error,
            true};
  }
  return {true, at, "all " + number_text(acknowledged) + " were read back"};
}

Verdict ScriptRunner::evaluate_waits(const Expectation& expectation) const {
  const RunHistory& history = stage_.result.history;
  std::int64_t longest = 0;
  std::int64_t longest_from = 0;
  for (const ClientWait& wait : history.waits) {
    if (!wait.has_ended) {
      return {false, wait.from, "publishing to " + wait.stream + " never resumed"};
    }
    std::int64_t from = wait.from;
    for (const InjectedFault& fault : history.faults) {
      if (expectation.kind == Expectation::Kind::resumes_after_recovery && fault.to <= wait.to) {
        from = std::max(from, fault.to);
      }
    }
    if (wait.to - from > longest) {
      longest = wait.to - from;
      longest_from = from;
    }
  }
  return {longest <= expectation.limit_us, longest_from + std::min(longest, expectation.limit_us),
          "the longest wait was " + rounded_duration_text(longest)};
}

}  // namespace rubus::sim
