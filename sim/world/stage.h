// Stage: what all parts of a world share: the scenario, the clock, what will happen, the network,
// and who looks on.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/check/check.h"
#include "sim/check/request_history.h"
#include "sim/model/calm.h"
#include "sim/network/agenda.h"
#include "sim/network/network.h"
#include "sim/network/resolver.h"
#include "sim/world/canary.h"
#include "sim/world/run.h"
#include "sim/world/trace.h"

namespace rubus::sim {

struct Stage {
  Stage(const Scenario& scenario_, const RunOptions& options_);

  void violate(const std::string& what);
  // Nothing should be put into words while the trace is off.
  void note(const std::string& what) { trace.add(now, result.steps, what); }
  std::int64_t elapsed_us() const { return (now - began).nanoseconds / 1000; }
  bool has_failed() const { return !result.violations.empty(); }

  const Scenario scenario;
  const RunOptions options;
  RunResult result;
  const Instant began;
  Instant now;
  const Duration settle;  // within which what a client said is answered
  const Duration flight;  // within which a message has crossed servers
  Agenda agenda;
  Calm calm;
  Network network;
  Resolver resolver;
  std::map<std::string, std::uint32_t> reused_addresses;  // the node that now answers dials there
  Canary canary;
  Trace trace;
  std::vector<Check*> checks;
  RequestHistory requests;          // of all NATS clients
  std::string phase;                // what a task is doing, for the report of a long step
  std::vector<std::string> delays;  // violations that let the run go on, so that it shows all
};

}  // namespace rubus::sim
