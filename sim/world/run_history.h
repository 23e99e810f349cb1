// RunHistory: what a timeline is made of. An incident file fills only `incident`; the simulator
// also knows the faults it injected and what its clients saw. Times are in microseconds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/history/incident.h"

namespace rubus::sim {

struct InjectedFault {
  std::int64_t from = 0;
  std::int64_t to = 0;
  std::string text;
};

// An interval in which a publisher waited and received no acknowledgement.
struct ClientWait {
  std::string stream;
  std::int64_t from = 0;
  std::int64_t to = 0;
  bool has_ended = true;
};

// The result of an expectation, or a violated invariant.
struct Verdict {
  bool holds = false;
  std::int64_t at = 0;
  std::string text;
  bool is_inconclusive = false;  // the check could not finish; `holds` is false
};

struct RunHistory {
  static constexpr std::int64_t latency_bucket_us = 250'000;

  Incident incident;
  std::map<std::int64_t, std::int64_t> final_uptimes;  // by run, where known

  // If set, wall_us and the times below count from the start of the simulation.
  bool is_simulated = false;
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<InjectedFault> faults;
  std::vector<ClientWait> waits;
  std::vector<Verdict> verdicts;
  // The highest latency of an acknowledgement, by stream and bucket number.
  std::map<std::pair<std::string, std::int64_t>, std::int64_t> latencies;

  void add_latency(const std::string& stream, std::int64_t at, std::int64_t latency) {
    std::int64_t& highest = latencies[{stream, at / latency_bucket_us}];
    highest = std::max(highest, latency);
  }
};

}  // namespace rubus::sim
