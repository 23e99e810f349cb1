#include "sim/world/world.h"

#include <algorithm>
#include <stdexcept>

#include "engine/base/text_number.h"
#include "engine/seam/describe.h"
#include "sim/meter/repeatable_heap.h"
#include "sim/meter/step_cost.h"
#include "sim/world/copy_workload.h"
#include "sim/world/mqtt_workload.h"
#include "sim/world/replicas.h"

namespace rubus::sim {

namespace {

constexpr std::uint64_t events_max = 20'000'000;
constexpr std::uint64_t digest_interval = 16;  // of many shards: each step would cost too much

constexpr std::uint64_t load_digest_interval = 512;  // each hashes large queues

RunOptions with_affordable_digests(const Scenario& scenario, RunOptions options) {
  if ((!scenario.workloads.empty() || scenario.task != nullptr) &&
      options.habits.digest_interval == 1 && !options.keeps_digests && !options.keeps_recording) {
    options.habits.digest_interval = load_digest_interval * (scenario.knobs.metered != 0 ? 16 : 1);
  }
  const bool is_many = scenario.nodes.size() > 1 || scenario.nodes.front().shards > 1;
  if (is_many && options.habits.digest_interval == 1 && !options.keeps_digests) {
    options.habits.digest_interval = digest_interval;
  }
  return options;
}

bool can_copy_messages(const Options& options) {
  return std::ranges::any_of(options.accounts, [](const AccountOptions& account) {
    return !account.stream_imports.empty() || !account.service_imports.empty() ||
           !account.mappings.empty();
  });
}

ScenarioStep plain_step(std::uint32_t client, StepKind kind) {
  ScenarioStep step;
  step.client = client;
  step.kind = kind;
  return step;
}

}  // namespace

World::World(const Scenario& scenario, const RunOptions& options)
    : stage_(scenario, with_affordable_digests(scenario, options)),
      errands_(stage_, nodes_),
      clients_(stage_, nodes_),
      stream_users_(stage_, clients_),
      faults_(stage_, nodes_, errands_) {
  attach_checks();
  const auto is_node = [](const Wire& wire, std::size_t end) { return wire.ends[end].is_node; };
  const auto node_at = [this](const Wire& wire, std::size_t end) -> Node& {
    return nodes_[wire.ends[end].who];
  };
  stage_.network.on_arrival = [this, is_node, node_at](Wire& wire, std::size_t end) {
    is_node(wire, end) ? node_at(wire, end).on_arrival(wire, end)
    : script_          ? script_->on_ready(wire)
    : polled_          ? void()
    : workloads_       ? workloads_->on_readable(wire)
                       : clients_.on_arrival(wire);
  };
  stage_.network.on_space = [this, is_node, node_at](Wire& wire, std::size_t end) {
    is_node(wire, end) ? node_at(wire, end).on_space(wire, end)
    : script_          ? script_->on_ready(wire)
    : polled_          ? void()
    : workloads_       ? workloads_->on_writable(wire)
                       : clients_.on_space(wire);
  };
  stage_.network.on_reset = [this, is_node, node_at](Wire& wire, std::size_t end) {
    wire.ends[end].has_socket = false;
    is_node(wire, end) ? node_at(wire, end).on_reset(wire, end)
    : script_          ? script_->on_ready(wire)
    : polled_          ? void()
    : workloads_       ? workloads_->on_readable(wire)
                       : clients_.on_reset(wire);
  };
  clients_.on_message = [this](std::uint32_t client, const Frame& frame) {
    stream_users_.on_message(client, frame);
  };
  start_nodes();
  play_steps_from(0);
}

// A model that can judge a scenario is attached here.
void World::attach_checks() {
  if (stage_.options.keeps_history) {
    stage_.checks.push_back(&capture_.emplace(stage_));
  }
  stage_.checks.push_back(&outages_);
  if (const Knobs& knobs = stage_.scenario.knobs; knobs.metered != 0) {
    stage_.checks.push_back(
        &step_times_.emplace(static_cast<std::uint64_t>(knobs.max_payload), stage_.phase));
  }
  if (stage_.scenario.knobs.streams != 0) {
    stage_.checks.push_back(&stage_.requests);
    stage_.requests.enable();
  }
  if (stage_.scenario.task != nullptr) {
    return;  // it makes its other checks itself
  }
  if (stage_.scenario.script != nullptr) {
    stage_.checks.push_back(&script_.emplace(stage_, nodes_, faults_));
  } else if (stage_.scenario.knobs.copies != 0) {
    polled_ = std::make_unique<CopyWorkload>(stage_, nodes_);
    stage_.checks.push_back(polled_.get());
  } else if (stage_.scenario.knobs.mqtt != 0) {
    polled_ = std::make_unique<MqttWorkload>(stage_, nodes_);
    stage_.checks.push_back(polled_.get());
  } else if (!stage_.scenario.workloads.empty()) {
    stage_.checks.push_back(&workloads_.emplace(stage_, nodes_));
  } else if (has_streams(stage_.scenario)) {
    stage_.checks.push_back(&stream_sets_.emplace(stage_.scenario));
    if (stage_.scenario.knobs.lifetimes != 0) {
      stage_.checks.push_back(&lifetimes_.emplace(stage_.scenario));
      stage_.checks.push_back(&deliveries_);
      stage_.checks.push_back(&stream_features_);
    } else if (StreamCheck::applies_to(stage_.scenario)) {
      stage_.checks.push_back(&streams_.emplace());
    }
  } else if (ExactCheck::applies_to(stage_.scenario)) {
    stage_.checks.push_back(&exact_.emplace(stage_.scenario));
  } else {
    stage_.checks.push_back(
        &cluster_.emplace(stage_.scenario, stage_.calm, stage_.settle, stage_.flight));
  }
}

void World::start_nodes() {
  for (std::uint32_t number = 0; number < stage_.scenario.nodes.size(); ++number) {
    Node& node = nodes_.emplace_back(stage_, number);
    node.on_step = [this, &node](std::uint32_t shard, const ShardStep& step) {
      on_step(node, shard, step);
    };
    node.on_gone = [this, number] { clients_.on_node_gone(number); };
  }
  for (Node& node : nodes_) {
    if (can_copy_messages(node.options(0))) {
      stage_.requests.allow_copies();
    }
    const std::int64_t later_us = stage_.scenario.nodes[node.number()].start_us;
    stage_.calm.disturb_node(node.number(), stage_.now, stage_.now + microseconds(later_us));
    node.start_later(later_us);
  }
}

// One after the other: a heap of all of them would slow everything else down.
void World::play_steps_from(std::size_t first) {
  const std::vector<ScenarioStep>& steps = stage_.scenario.steps;
  if (first == steps.size()) {
    return;
  }
  stage_.agenda.add(stage_.began + microseconds(steps[first].at_us), [this, first] {
    const ScenarioStep& step = stage_.scenario.steps[first];
    if (stage_.trace.is_on) {
      stage_.note("scenario: " + step_text(step));
    }
    if (step.kind == StepKind::fault) {
      faults_.play(step.fault);
    } else if (is_of_streams(step)) {
      stream_users_.play(step);
    } else {
      clients_.play(step);
    }
    play_steps_from(first + 1);
  });
}

void World::on_step(Node& node, std::uint32_t shard, const ShardStep& step) {
  RunResult& result = stage_.result;
  ++result.steps;
  if (step.digest) {
    chain_.add(*step.digest);
    if (stage_.options.keeps_digests) {
      result.digests.push_back(*step.digest);
    }
  }
  // What is written must not depend on a heap either.
  for (const DiskOp& wish : step.output.disk) {
    for (const std::string_view piece : wish.pieces) {
      chain_.add(piece);
    }
  }
  if (stage_.options.describe_at_step == result.steps) {
    node.shell(shard).shard().describe(result.description);
  }
  if (stage_.options.keeps_recording && node.number() == 0 && shard == 0) {
    record(node, step);
  }
  if (stage_.trace.is_on) {
    tell_of(node, shard, step);
  }
  ShardStep with_disk = step;
  with_disk.wrong_reads = node.disk(shard).wrong_reads();
  for (Check* check : stage_.checks) {
    check->on_step(node.number(), with_disk);
  }
  check_corruption_reports(node.disk(shard), step);
  errands_.run(node, shard, step.output);
}

// A replica fetches a message that it lacks from another, so no client would notice the loss.
void World::check_corruption_reports(const SimDisk& disk, const ShardStep& step) {
  has_damaged_disk_ = has_damaged_disk_ || disk.is_damaged();
  for (const LogLine& line : step.output.logs) {
    if (!has_damaged_disk_ && (line.text.find("is corrupt on") != std::string::npos ||
                               line.text.find("found corrupt data") != std::string::npos)) {
      stage_.violate("no disk was damaged, but a server logs: " + line.text);
    }
  }
}

void World::record(const Node& node, const ShardStep& step) {
  std::string& recording = stage_.result.recording;
  if (recorded_epoch_ != node.epoch()) {
    recorded_epoch_ = node.epoch();
    const bool elides = stage_.options.elides_payloads && may_elide_payloads(node.options(0));
    recorder_.emplace(elides);
    recording.clear();
    encode_header({node.seed(0), node.started(), elides, "simulator", node.options(0)}, recording);
  }
  if (!recorder_) {
    return;  // it is complete
  }
  recorder_->append_batch(step.batch, recording);
  if (recorder_->wants_digest() && step.digest) {
    recorder_->append_digest(*step.digest, recording);
  }
}

void World::tell_of(const Node& node, std::uint32_t shard, const ShardStep& step) {
  const std::string who = "node " + number_text(node.number()) + "." + number_text(shard) + " ";
  if (task_) {  // its traffic would displace the logs
    for (const LogLine& line : step.output.logs) {
      stage_.note(who + "logs: " + line.text);
    }
    return;
  }
  for (const Input& input : step.batch.inputs) {
    const BytesReceived* received = std::get_if<BytesReceived>(&input);
    if (received != nullptr && step.wire_of(received->connection)->kind == ConnectionKind::client) {
      stage_.note(who + "gets " + number_text(std::uint64_t{received->bytes.size()}) +
                  " bytes of connection " +
                  number_text(step.wire_of(received->connection)->number));
    }
  }
  for (const FreshBytes& fresh : step.fresh) {
    if (fresh.wire->kind == ConnectionKind::client) {
      std::string line = who + "tells connection " + number_text(fresh.wire->number) + " ";
      describe_bytes(fresh.bytes, line);
      stage_.note(line);
    }
  }
  for (const CloseConnection& close : step.output.closes) {
    if (const Wire* wire = step.wire_of(close.connection)) {
      stage_.note(who + "closes connection " + number_text(wire->number));
    }
  }
  for (const LogLine& line : step.output.logs) {
    stage_.note(who + "logs: " + line.text);
  }
}

void World::happen() {
  stage_.now = std::max(stage_.now, stage_.agenda.next());
  if (++stage_.result.events > events_max * (script_ ? 20 : 1)) {
    return stage_.violate("the world does not come to rest");
  }
  stage_.agenda.take()();
  for (Check* check : stage_.checks) {
    for (const std::string& what : check->violations) {
      stage_.violate(what);
    }
    check->violations.clear();
  }
}

void World::run_until(Instant at) {
  while (!stage_.has_failed() && !stage_.agenda.empty() && stage_.agenda.next() <= at) {
    happen();
  }
  if (!stage_.has_failed()) {
    stage_.now = std::max(stage_.now, at);
  }
}

// What was under way arrives; servers with peers get `time` for it.
void World::rest(Duration time) {
  if (!is_alone()) {
    return run_until(stage_.now + time);
  }
  while (!stage_.has_failed() && !stage_.agenda.is_at_rest()) {
    happen();
  }
}

// All steps, the end of every fault, and what it takes the servers to find each other again.
void World::settle() {
  if (stage_.scenario.task != nullptr) {
    return play_task();
  }
  if (script_ || polled_ || (workloads_ && stage_.scenario.steps.empty())) {
    return;
  }
  if (!stage_.scenario.steps.empty()) {
    run_until(stage_.began + microseconds(stage_.scenario.steps.back().at_us));
  }
  rest({});
  const Calm& calm = stage_.calm;
  while (!is_alone() && !stage_.has_failed() && calm.last_end() + calm.bound() > stage_.now) {
    run_until(calm.last_end() + calm.bound());
  }
  const auto is_down = [](const Node& node) { return !node.is_up(); };
  if (!stage_.has_failed() && std::any_of(nodes_.begin(), nodes_.end(), is_down)) {
    stage_.violate("a node did not come back within the bound");
  }
}

void World::play_task() {
  task_.emplace(stage_, nodes_, errands_, faults_, clients_, [this] { happen(); });
  try {
    stage_.scenario.task(*task_);
  } catch (const TaskFailure& failure) {
    stage_.result.violations.clear();  // the failure repeats the first, with the task's context
    stage_.violate(failure.what());
  }
}

// Everybody is there and reads; everybody asks.
void World::probe() {
  if (task_) {
    return;
  }
  if (script_ || workloads_ || polled_) {
    while (!stage_.has_failed() && !(script_   ? script_->is_done()
                                     : polled_ ? polled_->is_done()
                                               : workloads_->is_done())) {
      happen();
    }
    return rest(seconds(2));
  }
  for (std::uint32_t client = 0; client < clients_.size(); ++client) {
    clients_.play(plain_step(client, StepKind::resume));
  }
  if (has_streams(stage_.scenario)) {
    return probe_streams();
  }
  // Who lost a server comes back by itself; the second wait is for the news of it.
  rest(stage_.settle + seconds(3));
  for (std::uint32_t client = 0; client < clients_.size(); ++client) {
    clients_.play(plain_step(client, StepKind::ping));
  }
  if (is_alone()) {
    rest({});
    notice_the_vanished();
  } else {
    publish_everything();
  }
}

// Whatever was asked is answered, everybody reads every stream, and every consumer is worked off.
void World::probe_streams() {
  constexpr Duration patience = seconds(120);
  const Instant latest = stage_.now + patience;
  stream_users_.finish_everything();
  while (!stage_.has_failed() && !stream_users_.waits_for().empty()) {
    if (stage_.now >= latest) {
      return stage_.violate("not everybody was served in time: " + stream_users_.waits_for());
    }
    run_until(stage_.now + milliseconds(50));
  }
}

// Every client publishes to every subject anybody ever spoke of.
void World::publish_everything() {
  std::vector<std::string> subjects;
  for (const ScenarioStep& step : stage_.scenario.steps) {
    const bool is_new = std::find(subjects.begin(), subjects.end(), step.subject) == subjects.end();
    if (step.kind == StepKind::publish && is_new) {
      subjects.push_back(step.subject);
    }
  }
  for (std::uint32_t client = 0; client < clients_.size(); ++client) {
    ScenarioStep inbox = plain_step(client, StepKind::subscribe);
    inbox.sid = "probe";
    inbox.subject = "_INBOX.probe." + number_text(client) + ".*";
    clients_.play(inbox);
  }
  rest(stage_.settle + stage_.flight);
  for (std::uint32_t client = 0; client < clients_.size(); ++client) {
    for (std::size_t at = 0; at < subjects.size(); ++at) {
      ScenarioStep message = plain_step(client, StepKind::publish);
      message.subject = subjects[at];
      message.reply = "_INBOX.probe." + number_text(client) + "." + number_text(at);
      message.number = 20;
      clients_.play(message);
    }
  }
  rest(stage_.flight + stage_.settle);
}

// Clients that left without a word are noticed by unanswered pings or blocked writes.
void World::notice_the_vanished() {
  const Knobs& knobs = stage_.scenario.knobs;
  const Instant latest = stage_.now +
                         milliseconds((knobs.ping_max + 2) * knobs.ping_interval_ms * 2 +
                                      knobs.write_deadline_ms + knobs.auth_timeout_ms) +
                         seconds(10);
  const auto is_forgotten = [](const std::unique_ptr<Wire>& wire) {
    return wire->has_vanished && wire->ends[1].has_socket;
  };
  const auto& wires = stage_.network.wires();
  while (!stage_.has_failed() && std::any_of(wires.begin(), wires.end(), is_forgotten)) {
    if (stage_.agenda.empty() || stage_.agenda.next() > latest) {
      return stage_.violate("the server never noticed that a client had vanished");
    }
    happen();
  }
  rest({});
  run_until(stage_.now + milliseconds(1));  // a closed session is freed in slices
  rest({});
}

void World::judge() {
  for (Check* check : stage_.checks) {
    check->judge(stage_.now);
    for (const std::string& what : check->violations) {
      stage_.violate(what);
    }
    check->violations.clear();
  }
  if (!stage_.has_failed() && !script_) {
    check_memory();
  }
  if (!stage_.has_failed() &&
      (has_streams(stage_.scenario) || workloads_ || script_ || polled_ || task_) &&
      nodes_.size() > 1) {
    if (const std::string what = compare_replicas(nodes_, stage_.scenario.knobs.lifetimes == 0);
        !what.empty()) {
      stage_.violate(what);
    }
  }
}

// A shard holds no more than what its connections read, what waits to be sent, and what its store
// keeps at hand.
void World::check_memory() {
  constexpr std::uint64_t connection_bytes = 262'144;
  constexpr std::uint64_t pin_factor = 16;
  constexpr std::uint64_t store_bytes = 16'777'216;
  const std::uint64_t stored = stage_.scenario.knobs.streams != 0 ? store_bytes : 0;
  std::int64_t unfinished = 0;  // of a message whose end never came
  for (const ScenarioStep& step : stage_.scenario.steps) {
    unfinished = std::max(unfinished, step.kind == StepKind::publish ? 2 * step.number : 0);
  }
  for (Node& node : nodes_) {
    for (std::uint32_t shard = 0; shard < node.shards(); ++shard) {
      ShardShell& shell = node.shell(shard);
      const std::uint64_t held = shell.shard().blocks().bytes_in_use();
      const std::uint64_t connections = shell.open_sockets();
      if (held > (connection_bytes + static_cast<std::uint64_t>(unfinished)) * connections +
                     pin_factor * shell.waiting_bytes() + stored) {
        stage_.violate("node " + number_text(node.number()) + "." + number_text(shard) + " holds " +
                       number_text(held) + " bytes for " + number_text(connections) +
                       " connections with " + number_text(shell.waiting_bytes()) +
                       " bytes to be sent");
      }
    }
  }
}

// All clients leave, then all nodes. Orderly: every shard must say that it has finished.
void World::end() {
  clients_.leave_all();
  rest(seconds(2));
  // Alone a server may be pausing its reading of a fast producer, or lingering over a slow one.
  const Instant latest = stage_.now + seconds(30);
  while (is_alone() && !stage_.has_failed() && nodes_[0].shell(0).open_sockets() > 0 &&
         !stage_.agenda.empty() && stage_.agenda.next() <= latest) {
    happen();
  }
  rest({});
  if (is_alone() && !stage_.has_failed()) {
    ShardShell& shell = nodes_[0].shell(0);
    const std::uint64_t blocks = shell.shard().blocks().blocks_in_use();
    if (shell.open_sockets() != 0) {
      return stage_.violate("a connection is left after the last client has gone");
    }
    if (blocks != 0) {
      return stage_.violate("the shard still holds " + number_text(blocks) +
                            " blocks after the last client has gone");
    }
  }
  if (recorder_ && !stage_.has_failed()) {
    recorder_->append_end(nodes_[0].shell(0).shard().digest(), stage_.result.recording);
    recorder_.reset();
  }
  for (Node& node : nodes_) {
    node.leave(ShutdownRequested{}, -1);
  }
  run_until(stage_.now + seconds(10));
  for (const Node& node : nodes_) {
    if (!stage_.has_failed() && node.is_up()) {
      stage_.violate("node " + number_text(node.number()) + " did not finish its shutdown");
    }
  }
}

RunResult World::run() {
  try {
    for (const auto part : {&World::settle, &World::probe, &World::judge, &World::end}) {
      if (!stage_.has_failed()) {
        (this->*part)();
      }
    }
  } catch (const std::logic_error& broken) {
    stage_.violate(std::string("broken ensure: ") + broken.what());
    for (Node& node : nodes_) {
      node.abandon();
    }
  }
  RunResult& result = stage_.result;
  for (const std::string& what : stage_.delays) {
    stage_.violate(what);
  }
  if (step_times_) {
    result.longest_step = step_times_->longest();
    for (const std::string& what : step_times_->long_steps()) {
      stage_.violate(what);
    }
  }
  result.chain = chain_.value();
  result.virtual_time = stage_.now - stage_.began;
  result.cluster = cluster_ ? cluster_->counts() : ClusterCounts{};
  result.has_canary_sung = stage_.canary.has_sung();
  result.trace = stage_.trace.text();
  return std::move(result);
}

RunResult run_scenario(const Scenario& scenario, const RunOptions& options) {
  std::optional<RepeatableHeap> heap;
  if (scenario.knobs.metered != 0) {
    if (!is_engine_metered()) {
      RunResult refused;
      refused.violations.emplace_back(R"(the knob metered needs a build of the preset "metered")");
      return refused;
    }
    heap.emplace();
  }
  return World(scenario, options).run();
}

}  // namespace rubus::sim
