#include "io/commands/bench_report.h"

#include <algorithm>

#include "engine/text/json_writer.h"
#include "io/doctor/disk_verdict.h"
#include "io/version.h"

namespace rubus::io {

namespace {

constexpr std::int64_t busy_least =
    85;  // hundredths of a processor: nothing was left to send faster
constexpr std::size_t name_width = 36;
constexpr std::size_t rate_width = 12;

// Three digits are as much as two runs have in common.
std::uint64_t rounded(std::uint64_t rate) {
  std::uint64_t step = 1;
  while (rate / step >= 1000) {
    step *= 10;
  }
  return (rate + step / 2) / step * step;
}

bool is_rubus(const ServerFacts& server) { return server.toolchain == toolchain_name; }

std::string publisher_meaning(const BenchFigure& figure, const BenchScenario& scenario,
                              const BenchSurroundings& surroundings) {
  const auto clients = static_cast<std::size_t>(scenario.clients);
  const auto share = static_cast<std::int64_t>(100 * std::min(clients, surroundings.processors) /
                                               std::max<std::size_t>(clients, 1));
  if (figure.busy * 100 >= busy_least * share) {
    return clients > 1 ? "The clients were CPU-bound: they are the bottleneck, not the server."
                       : "The client was CPU-bound: it is the bottleneck, not the server.";
  }
  return "The server or the network is the bottleneck: " +
         std::string(clients > 1 ? "each " : "the ") + "client used " +
         std::to_string(figure.busy) + " % of a CPU.";
}

std::string stream_meaning(const BenchFigure& figure, const BenchScenario& scenario,
                           const BenchSurroundings& surroundings) {
  std::string text = "Ack latency: p50 " + milliseconds_text(figure.acknowledged) + ", p99 " +
                     milliseconds_text(figure.acknowledged_slow) + "; network round trip " +
                     milliseconds_text(surroundings.trip.median) + ".";
  if (surroundings.disk) {
    const DiskVerdict verdict = judge_disk(*surroundings.disk);
    const StreamRates& rates = scenario.replicas > 1 ? verdict.three_replicas : verdict.one_replica;
    text += "\n    Expected rate for the disk of " + surroundings.directory + ": about " +
            grouped_digits(scenario.under_way > 1 ? rates.many : rates.one_by_one) +
            (scenario.stream_clients > 1 && scenario.under_way == 1 ? " per client." : ".");
  }
  return text;
}

}  // namespace

std::string surroundings_text(const BenchSurroundings& surroundings) {
  const ServerFacts& server = surroundings.server;
  std::string text = "Server:        " + server.name + " at " + surroundings.address +
                     (is_rubus(server) ? ", Rubus, as NATS " : ", NATS ") + server.version +
                     (server.cluster.empty() ? "" : ", cluster " + server.cluster) + "\n";
  text += "Round trip:    " + milliseconds_text(surroundings.trip.median) + ", p99 " +
          milliseconds_text(surroundings.trip.slow) + "\n";
  text += "This machine:  " + std::to_string(surroundings.processors) + " CPUs; ";
  if (!surroundings.slowdown.empty()) {
    text += "SLOWED DOWN: " + surroundings.slowdown;
  } else {
    text += surroundings.pace_is_told ? "not throttled" : "throttling status unavailable";
  }
  text += "\n";
  if (surroundings.disk) {
    text += "Disk:          a write of 4 KiB to " + surroundings.directory + " is durable after " +
            milliseconds_text(surroundings.disk->small.median) + ", p99 " +
            milliseconds_text(surroundings.disk->small.slow) + "\n";
  }
  if (server.has_streams) {
    text += is_rubus(server) ? "Streams:       acknowledged after fsync on a quorum of replicas\n"
                             : "Streams:       acknowledged before fsync, unless this server's "
                               "'sync_interval'\n               is 'always'\n";
  }
  return text + "\nMessages per second (128 bytes each)\n";
}

std::string result_text(const BenchResult& result, const BenchSurroundings& surroundings) {
  const BenchFigure& figure = result.figure;
  std::string text(result.scenario.name);
  text.resize(std::max(text.size(), name_width), ' ');
  if (!figure.problem.empty()) {
    return text + "  not measured: " + figure.problem + "\n";
  }
  const std::string rate = grouped_digits(rounded(figure.rate()));
  text.append(rate_width - std::min(rate.size(), rate_width), ' ').append(rate).append("\n    ");
  text += result.scenario.clients > 0 ? publisher_meaning(figure, result.scenario, surroundings)
                                      : stream_meaning(figure, result.scenario, surroundings);
  if (!result.slowdown.empty()) {
    text += "\n    This machine was THROTTLED during the run: " + result.slowdown;
  }
  return text + "\n";
}

std::string bench_json(const std::vector<BenchResult>& results,
                       const BenchSurroundings& surroundings) {
  const auto microseconds_of = [](Duration time) { return time.nanoseconds / 1000; };
  std::string text;
  JsonWriter json(text);
  json.begin_object({});
  json.text("server", surroundings.server.name);
  json.text("address", surroundings.address);
  json.text("version", surroundings.server.version);
  json.truth("rubus", is_rubus(surroundings.server));
  json.number("round_trip_p50_us", microseconds_of(surroundings.trip.median));
  json.number("round_trip_p99_us", microseconds_of(surroundings.trip.slow));
  json.number("processors", std::uint64_t{surroundings.processors});
  json.text("slowdown", surroundings.slowdown);
  if (surroundings.disk) {
    json.number("disk_write_p50_us", microseconds_of(surroundings.disk->small.median));
    json.number("disk_write_p99_us", microseconds_of(surroundings.disk->small.slow));
  }
  json.begin_array("scenarios");
  for (const BenchResult& result : results) {
    json.begin_object({});
    json.text("scenario", result.scenario.key);
    json.text_if_set("problem", result.figure.problem);
    json.text_if_set("slowdown", result.slowdown);
    if (result.figure.problem.empty()) {
      json.number("messages", result.figure.messages);
      json.number("messages_per_second", result.figure.rate());
      json.number_if_set("client_processor_percent", result.figure.busy);
      json.number_if_set("acknowledged_p50_us", microseconds_of(result.figure.acknowledged));
      json.number_if_set("acknowledged_p99_us", microseconds_of(result.figure.acknowledged_slow));
    }
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text + "\n";
}

}  // namespace rubus::io
