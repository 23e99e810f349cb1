// What `rubus bench` measures: a publisher's messages a second, and how fast streams acknowledge.
//
// Messages of 128 bytes. Streams are made for the purpose, on disk, and removed again, also when
// the person at the terminal ends it early. Not here: what the numbers mean (bench_report.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "io/client/server_login.h"

namespace rubus::io {

struct BenchScenario {
  std::string_view key;   // on the command line
  std::string_view name;  // in the report
  int clients;            // publishers without a stream; 0: a stream
  std::uint64_t replicas;
  std::uint64_t under_way;  // messages without an acknowledgement yet
  int stream_clients = 1;   // each has `under_way` messages in flight
};

const std::vector<BenchScenario>& bench_scenarios();
// Four clients in each of the rows that people usually measure with `nats bench`.
const std::vector<BenchScenario>& story_scenarios();

struct BenchFigure {
  std::string problem;  // empty: measured
  std::uint64_t messages = 0;
  Duration took;
  // Of a publisher without a stream: what of a processor each of our threads used, in hundredths.
  std::int64_t busy = 0;
  // Of a stream: from a message to its acknowledgement.
  Duration acknowledged;
  Duration acknowledged_slow;  // 99 of 100 are not slower

  std::uint64_t rate() const;  // a second
};

BenchFigure run_scenario(const ServerLogin& login, const BenchScenario& scenario, Duration time);

// Ends the running scenario soon, as a failure: for signals.
void stop_bench(int signal);
bool is_bench_stopped();

}  // namespace rubus::io
