#include "tests/transcripts/shard_stage.h"

#include <algorithm>
#include <utility>

#include "io/shard/job_pool.h"

namespace rubus::transcript {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t seed = 20'240'229;
// Why: a block holds at least 512 bytes, so a million single bytes would be half a gigabyte.
constexpr std::size_t pieces_at_once_max = 4096;
// A shard that cannot come to rest within this many steps of one moment is broken.
constexpr int steps_at_rest_max = 1'000'000;

Duration duration_of(milliseconds time) {
  return Duration{std::chrono::duration_cast<std::chrono::nanoseconds>(time).count()};
}

milliseconds rounded_up(Duration time) {
  return milliseconds((time.nanoseconds + 999'999) / 1'000'000);
}

}  // namespace

ShardStage::ShardStage(const Options& options, ReadConfiguration read, std::size_t piece_bytes)
    : harness_(options, seed), read_(std::move(read)), piece_bytes_(piece_bytes) {}

Stage ShardStage::stage() {
  Stage stage;
  stage.open = [this](int number) { return open(number); };
  stage.send = [this](int number, std::string_view bytes) { return send(number, bytes); };
  stage.wait = [this](milliseconds& patience) { return wait(patience); };
  stage.take = [this](int number) {
    return std::exchange(connections_.at(number).received, std::string());
  };
  stage.ended = [this](int number) {
    const Connection& connection = connections_.at(number);
    return connection.gone && connection.reading;
  };
  stage.act = [this](const Action& action) { return act(action); };
  return stage;
}

// ---- what the world does --------------------------------------------------------------------

Problem ShardStage::open(int number) {
  if (!harness_.is_listening())
    return "the shard does not listen";
  connections_[number].client = harness_.open();
  settle();
  return std::nullopt;
}

Problem ShardStage::send(int number, std::string_view bytes) {
  connections_.at(number).unread_said += bytes;
  settle();
  return std::nullopt;
}

bool ShardStage::deliver_said(Connection& connection) {
  const int client = connection.client;
  if (connection.unread_said.empty() || harness_.is_paused(client) || harness_.is_closed(client))
    return false;
  const std::string said = std::exchange(connection.unread_said, std::string());
  const std::size_t piece =
      piece_bytes_ == 0 ? said.size() : std::max(piece_bytes_, said.size() / pieces_at_once_max);
  std::vector<Input> inputs;
  for (std::size_t at = 0; at < said.size(); at += piece) {
    inputs.emplace_back(BytesReceived{
        test::ShardHarness::id_of(client),
        Slice::copy_of(harness_.shard().blocks(), std::string_view(said).substr(at, piece))});
  }
  harness_.step(std::move(inputs));
  return true;
}

bool ShardStage::wait(milliseconds& patience) {
  Duration left = duration_of(patience);
  while (!arrived_ && left > Duration()) {
    const Duration length = std::clamp(harness_.until_wake(), Duration(), left);
    harness_.advance(length);
    left.nanoseconds -= length.nanoseconds;
    settle();
  }
  patience = rounded_up(left);
  return std::exchange(arrived_, false);
}

void ShardStage::settle() {
  for (int steps = 0; steps < steps_at_rest_max; ++steps) {
    bool has_stepped =
        !harness_.jobs().empty() && harness_.finish_job(io::run_job(harness_.jobs().front()));
    for (auto& [number, connection] : connections_) {
      has_stepped = deliver_said(connection) || has_stepped;
      const std::string fresh = harness_.take(connection.client);
      const bool is_gone = harness_.is_closed(connection.client);
      arrived_ = arrived_ || !fresh.empty() || is_gone != connection.gone;
      connection.received += fresh;
      if (!connection.reading && !fresh.empty())  // its socket buffer is full now
        harness_.stop_reading(connection.client);
      connection.gone = is_gone;
    }
    if (harness_.until_wake() <= Duration())
      harness_.step({});
    else if (!has_stepped)
      return;
  }
  throw std::runtime_error("the shard does not come to rest");
}

// ---- what the conversation does to the server -----------------------------------------------

Problem ShardStage::act(const Action& action) {
  switch (action.kind) {
    case ActionKind::reload:
      harness_.reload(read_(action.argument));
      settle();
      return std::nullopt;
    case ActionKind::signal:
      return send_signal(action.argument);
    case ActionKind::exits:
      return must_exit(action.argument);
    case ActionKind::refused:
      if (!harness_.is_listening())
        return std::nullopt;
      return "the shard still listens";
    case ActionKind::stop_reading:
      connections_.at(action.connection).reading = false;
      return std::nullopt;
    case ActionKind::read_to_end: {
      Connection& connection = connections_.at(action.connection);
      connection.reading = true;
      harness_.resume_reading(connection.client);
      harness_.step({});
      arrived_ = true;
      settle();
      return std::nullopt;
    }
    case ActionKind::monitor:
      return ask_monitor(action.argument);
    case ActionKind::tls:
    case ActionKind::tls_refused:
      return "TLS belongs to the production shell";
    case ActionKind::bytewise:
    case ActionKind::pass:
    case ActionKind::quiet:
    case ActionKind::send_repeated:
      return "this is the player's own business";
  }
  return "an action without a meaning";
}

Problem ShardStage::send_signal(const std::string& name) {
  if (name == "USR2") {
    harness_.step({LameDuckRequested{}});
  } else if (name == "TERM" || name == "INT") {
    harness_.step({ShutdownRequested{}});
  } else {
    return "the shard knows no signal " + name;
  }
  settle();
  return std::nullopt;
}

Problem ShardStage::must_exit(const std::string& code) {
  milliseconds left(60'000);
  while (!harness_.is_finished() && left > milliseconds(0))
    static_cast<void>(wait(left));
  if (!harness_.is_finished())
    return "the shard does not say that it is finished";
  if (code != "0")
    return "a shard that is finished means exit code 0";
  return std::nullopt;
}

Problem ShardStage::ask_monitor(const std::string& argument) {
  const std::size_t blank = argument.find(' ');
  if (blank == std::string::npos)
    return "monitor needs a path and a text";
  const std::string target = argument.substr(0, blank);
  const std::string wanted = argument.substr(blank + 1);
  const std::size_t mark = std::min(target.find('?'), target.size());
  const MonitorReply reply = harness_.ask_monitor(target.substr(0, mark),
                                                  target.substr(std::min(mark + 1, target.size())));
  settle();
  if (reply.body.find(wanted) != std::string::npos)
    return std::nullopt;
  return "the monitor's answer lacks " + wanted + ":\n" + reply.body;
}

}  // namespace rubus::transcript
