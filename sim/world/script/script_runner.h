// ScriptRunner: leads a script through its phases and evaluates its expectations.
#pragma once

#include <cstdint>
#include <deque>

#include "sim/check/check.h"
#include "sim/world/script/script_faults.h"
#include "sim/world/script/steady_publisher.h"

namespace rubus::sim {

class ScriptRunner : public Check {
 public:
  ScriptRunner(Stage& stage, Nodes& nodes, Faults& faults);

  bool is_done() const { return phase_ == Phase::done; }
  // A client's connection is readable, writable or reset.
  void on_ready(const Wire& wire);
  void on_step(std::uint32_t node, const ShardStep& step) override;
  void judge(Instant now) override;

 private:
  enum class Phase : std::uint8_t { creating, settling, running, draining, verifying, done };

  void tick();
  void advance();
  void enter(Phase phase, Duration limit);
  void start();
  Verdict evaluate(const Expectation& expectation) const;
  Verdict evaluate_loss() const;
  Verdict evaluate_waits(const Expectation& expectation) const;

  Stage& stage_;
  Nodes& nodes_;
  const Script& script_;
  ScriptFaults faults_;
  std::deque<SteadyPublisher> publishers_;
  Phase phase_ = Phase::creating;
  const Duration patience_;     // with a phase that makes no progress
  Instant deadline_;            // of the phase
  std::uint64_t progress_ = 0;  // messages acknowledged or read back
  std::int64_t end_us_ = 0;     // of publishing
};

}  // namespace rubus::sim
