#include "io/commands/bench_runs.h"

#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"
#include "io/client/server_connection.h"
#include "io/client/stream_api.h"
#include "io/doctor/disk_probe.h"
#include "io/process/clock_source.h"
#include "io/process/entropy_source.h"

namespace rubus::io {

namespace {

constexpr std::size_t message_bytes = 128;
constexpr int messages_between_looks = 256;  // at the clock

std::atomic<bool> is_stopped = false;
static_assert(std::atomic<bool>::is_always_lock_free, "it is set by a signal");

Duration processor_time() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto of = [](const timeval& time) {
    return seconds(time.tv_sec) + microseconds(time.tv_usec);
  };
  return of(usage.ru_utime) + of(usage.ru_stime);
}

std::string made_up_name() {
  EntropySource entropy;
  return "rubus_bench_" + number_text(entropy.seed());
}

// Until `end`, and until the server has read all of it.
BenchFigure publish_until(ServerConnection& server, const std::string& subject, Instant end) {
  const std::string body(message_bytes, 'x');
  BenchFigure figure;
  while (now_monotonic() < end && server.is_well() && !is_stopped) {
    for (int at = 0; at < messages_between_looks; ++at) {
      server.publish(subject, body);
    }
    figure.messages += messages_between_looks;
  }
  server.sync();
  figure.problem = server.trouble();
  return figure;
}

BenchFigure run_publishers(const ServerLogin& login, int clients, Duration time) {
  const std::string subject = made_up_name();
  std::vector<std::unique_ptr<ServerConnection>> servers;
  BenchFigure sum;
  for (int at = 0; at < clients; ++at) {
    servers.push_back(std::make_unique<ServerConnection>(login));
    if (!servers.back()->is_well()) {
      sum.problem = servers.back()->trouble();
      return sum;
    }
  }
  std::vector<BenchFigure> figures(servers.size());
  std::vector<std::thread> threads;
  const Duration used_before = processor_time();
  const Instant begin = now_monotonic();
  for (std::size_t at = 0; at < servers.size(); ++at) {
    threads.emplace_back(
        [&, at] { figures[at] = publish_until(*servers[at], subject, begin + time); });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  sum.took = now_monotonic() - begin;
  const std::int64_t used = processor_time().nanoseconds - used_before.nanoseconds;
  sum.busy = used * 100 / (sum.took.nanoseconds * clients + 1);
  for (const BenchFigure& figure : figures) {
    sum.messages += figure.messages;
    if (sum.problem.empty()) {
      sum.problem = figure.problem;
    }
  }
  return sum;
}

// A stream that lives as long as this object.
class BenchStream {
 public:
  BenchStream(ServerConnection& server, std::uint64_t replicas)
      : api_(server), name_(made_up_name()) {
    std::string request;
    JsonWriter config(request, JsonStyle::compact);
    config.begin_object({});
    config.text("name", name_);
    const std::vector<std::string> subjects = {name_};
    config.texts("subjects", subjects);
    config.text("storage", "file");
    config.number("num_replicas", replicas);
    config.end_object();
    problem_ = api_.ask("STREAM.CREATE." + name_, request).problem;
  }
  ~BenchStream() {
    if (problem_.empty()) {
      api_.ask("STREAM.DELETE." + name_, "");
    }
  }
  BenchStream(const BenchStream&) = delete;
  BenchStream& operator=(const BenchStream&) = delete;

  const std::string& problem() const { return problem_; }
  const std::string& subject() const { return name_; }

 private:
  StreamApi api_;
  std::string name_;
  std::string problem_;
};

// "{"stream":"…","seq":7}": a client that trusts nobody parses it; here every microsecond counts.
bool is_acknowledgement(const ClientMessage& message) {
  return message.status() == 0 && message.body.find("\"error\"") == std::string::npos &&
         message.body.find("\"seq\"") != std::string::npos;
}

// In a cluster it takes a moment until all servers know that there is a stream to ask.
bool wait_until_taken(ServerConnection& server, const std::string& subject, Duration patience) {
  const Instant end = now_monotonic() + patience;
  while (server.is_well() && now_monotonic() < end && !is_stopped) {
    const std::optional<ClientMessage> answer = server.ask(subject, "first");
    if (answer && is_acknowledgement(*answer)) {
      return true;
    }
  }
  return false;
}

// Keeps `under_way` messages without acknowledgement until `end`, then waits for the last ones.
class StreamRun {
 public:
  StreamRun(ServerConnection& server, const std::string& subject, std::uint64_t under_way)
      : server_(server), subject_(subject), under_way_(under_way), body_(message_bytes, 'x') {}

  BenchFigure run(Duration time, Duration patience) {
    const Instant begin = now_monotonic();
    const Instant end = begin + time;
    Instant now = begin;
    while (figure_.problem.empty() && (now < end || !is_all_acknowledged())) {
      while (now < end && !is_stopped && sent_.size() - took_.size() < under_way_) {
        server_.publish(subject_, body_, server_.answer_subject());
        sent_.push_back(now);
      }
      if (is_all_acknowledged()) {  // stopped
        break;
      }
      std::optional<ClientMessage> answer = server_.next(now + patience);
      now = now_monotonic();
      if (!answer) {
        figure_.problem = server_.is_well() ? "timed out waiting for an ack" : server_.trouble();
      }
      for (; answer; answer = server_.next_received()) {
        note(*answer, now);
      }
    }
    figure_.messages = took_.size();
    figure_.took = now - begin;
    return figure_;
  }

  const std::vector<Duration>& latencies() const { return took_; }

 private:
  bool is_all_acknowledged() const { return took_.size() == sent_.size(); }

  // They come in the order of the messages: one stream has one order.
  void note(const ClientMessage& answer, Instant now) {
    if (!is_acknowledgement(answer)) {
      figure_.problem =
          "publish refused: " + (answer.body.empty() ? "no responders" : visible_text(answer.body));
    } else if (!is_all_acknowledged()) {
      took_.push_back(now - sent_[took_.size()]);
    }
  }

  ServerConnection& server_;
  const std::string subject_;
  const std::uint64_t under_way_;
  const std::string body_;
  std::vector<Instant> sent_;
  std::vector<Duration> took_;  // of the first of sent_
  BenchFigure figure_;
};

BenchFigure run_stream_clients(const ServerLogin& login, const BenchScenario& scenario,
                               const std::string& subject, Duration time) {
  std::deque<ServerConnection> servers;
  std::deque<StreamRun> runs;
  BenchFigure sum;
  for (int at = 0; at < scenario.stream_clients; ++at) {
    ServerConnection& server = servers.emplace_back(login);
    if (!wait_until_taken(server, subject, login.patience)) {
      sum.problem = server.is_well() ? "the stream accepts no messages" : server.trouble();
      return sum;
    }
    runs.emplace_back(server, subject, scenario.under_way);
  }
  std::vector<BenchFigure> figures(runs.size());
  std::vector<std::thread> threads;
  for (std::size_t at = 0; at < runs.size(); ++at) {
    threads.emplace_back([&, at] { figures[at] = runs[at].run(time, login.patience); });
  }
  std::vector<Duration> latencies;
  for (std::size_t at = 0; at < runs.size(); ++at) {
    threads[at].join();
    sum.messages += figures[at].messages;
    sum.took = std::max(sum.took, figures[at].took);
    sum.problem = sum.problem.empty() ? figures[at].problem : sum.problem;
    latencies.insert(latencies.end(), runs[at].latencies().begin(), runs[at].latencies().end());
  }
  if (!latencies.empty()) {
    const SyncTimes times = sync_times(message_bytes, std::move(latencies));
    sum.acknowledged = times.median;
    sum.acknowledged_slow = times.slow;
  }
  return sum;
}

BenchFigure run_stream_scenario(const ServerLogin& login, const BenchScenario& scenario,
                                Duration time) {
  BenchFigure figure;
  ServerConnection server(login);
  const BenchStream stream(server, scenario.replicas);
  figure.problem = stream.problem();
  return figure.problem.empty() ? run_stream_clients(login, scenario, stream.subject(), time)
                                : figure;
}

}  // namespace

const std::vector<BenchScenario>& bench_scenarios() {
  static const std::vector<BenchScenario> scenarios = {
      {"pub1", "publish, 1 client", 1, 0, 0},
      {"pub4", "publish, 4 clients", 4, 0, 0},
      {"async1", "stream, 1 replica, 256 in flight", 0, 1, 256},
      {"async3", "stream, 3 replicas, 256 in flight", 0, 3, 256},
      {"sync3", "stream, 3 replicas, synchronous", 0, 3, 1},
  };
  return scenarios;
}

const std::vector<BenchScenario>& story_scenarios() {
  static const std::vector<BenchScenario> scenarios = {
      {"story_core", "core publish, 4 clients", 4, 0, 0},
      {"story_async1", "async R1, 4 clients", 0, 1, 500, 4},
      {"story_async3", "async R3, 4 clients", 0, 3, 500, 4},
      {"story_sync3", "sync R3, 4 clients", 0, 3, 1, 4},
  };
  return scenarios;
}

std::uint64_t BenchFigure::rate() const {
  return took.nanoseconds > 0 ? static_cast<std::uint64_t>(static_cast<double>(messages) * 1e9 /
                                                           static_cast<double>(took.nanoseconds))
                              : 0;
}

BenchFigure run_scenario(const ServerLogin& login, const BenchScenario& scenario, Duration time) {
  BenchFigure figure = scenario.clients > 0 ? run_publishers(login, scenario.clients, time)
                                            : run_stream_scenario(login, scenario, time);
  if (is_stopped) {
    figure.problem = "interrupted";
  }
  return figure;
}

void stop_bench(int) { is_stopped = true; }

bool is_bench_stopped() { return is_stopped; }

}  // namespace rubus::io
