// A worker's acks and pull requests while its stream is busy, changes its leader or restarts.
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr const char* next_job = "$JS.API.CONSUMER.MSG.NEXT.A.C";

// Afterwards the interest stream A is busy for over ten seconds, and a publish waits for it.
void start_a_long_removal(TaskWorld& world) {
  world.nodes()[0].slow_disks(milliseconds(400), world.now() + seconds(16));
  world.send({"$JS.API.CONSUMER.DELETE.A.backlog", "ignored", "", ""});
  world.wait(milliseconds(500));
  world.send({"A.other", "ignored", "", "reading"});
}

void create_a_backlog(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"interest")");
  add_consumer(world, "backlog", R"("ack_policy":"explicit","filter_subject":"A.backlog")");
  publish_many(
      world, [](std::uint64_t /*at*/) { return "A.backlog"; }, 60'000);
  world.wait(seconds(5));
}

// Two jobs are acknowledged in time, one runs on, and one is abandoned.
void acknowledge_during_a_removal(TaskWorld& world) {
  create_a_backlog(world);
  const bool is_cumulative = one_in(world, 2);
  add_consumer(world, "C",
               R"("filter_subject":"A.job","ack_wait":3000000000,"max_deliver":1,"ack_policy":)" +
                   std::string(is_cumulative ? R"("all")" : R"("explicit")"));
  store_messages(world, "A.job", 4);
  world.subscribe("job");
  world.send({next_job, "job", "", "4"});
  world.wait(milliseconds(500));
  const std::vector<Frame> jobs = world.take_received();
  require(jobs.size() == 4, "a worker does not get its jobs");
  world.send({next_job, "job", "", "1"});  // so that the leader looks for redeliveries
  world.subscribe("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>");
  start_a_long_removal(world);
  if (!is_cumulative) {
    world.send({jobs[0].reply, "", "", "+ACK"});
  }
  world.send({jobs[1].reply, "", "", "+ACK"});
  for (int second = 0; second < 25; ++second) {
    world.send({jobs[2].reply, "", "", "+WPI"});
    world.wait(seconds(1));
  }
  const std::vector<Frame> given_up = world.take_received();
  require(!given_up.empty(), "an abandoned job never times out");
  require(given_up.size() == 1 &&
              number_in(given_up[0].payload(), "stream_seq") == token_number(jobs[3].reply, 5),
          "a job times out although its ack has arrived");
}

void pull_during_a_removal(TaskWorld& world) {
  create_a_backlog(world);
  add_consumer(world, "C", R"("ack_policy":"explicit","filter_subject":"A.job","max_waiting":1)");
  store_messages(world, "A.job", 1);
  world.subscribe("job");
  start_a_long_removal(world);
  for (int round = 0; round < 3; ++round) {
    world.send({next_job, "job", "", R"({"expires":1800000000,"idle_heartbeat":500000000})"});
    world.wait(seconds(2));
    const std::vector<Frame> answers = world.take_received();
    require(answers.size() == 4 && mentions(answers.front().raw, "100 Idle Heartbeat") &&
                mentions(answers.back().raw, "408 Request Timeout"),
            "a busy stream sends a pull no heartbeats and no timeout");
  }
  world.wait(seconds(20));
  require(world.take_received().empty(), "a pull gets a message after its expiry");
}

// nats.js ends a listing at a heartbeat, whatever is still to be delivered.
void push_during_a_removal(TaskWorld& world) {
  create_a_backlog(world);
  add_consumer(world, "C",
               R"("ack_policy":"none","filter_subject":"A.other","deliver_subject":"pushed",)"
               R"("idle_heartbeat":500000000)");
  world.subscribe("pushed");
  world.wait(seconds(1));
  require(!world.take_received().empty(), "an idle push consumer gets no heartbeat");
  start_a_long_removal(world);
  world.take_received();
  world.wait(seconds(6));
  require(world.take_received().empty(), "a busy stream tells a push consumer that it is idle");
}

// The disks are slow, so the relay holds the pinned client's pulls beyond the pin's timeout.
void keep_a_pin_during_a_step_down(TaskWorld& world) {
  world.create_stream("A");
  add_consumer(world, "C",
               R"("ack_policy":"explicit","priority_policy":"pinned_client",)"
               R"("priority_groups":["g"],"priority_timeout":450000000)");
  store_messages(world, "A.job", 1);
  world.subscribe("job");
  world.send({next_job, "job", "", R"({"group":"g","expires":100000000})"});
  world.wait(milliseconds(100));
  const std::vector<Frame> jobs = world.take_received();
  require(jobs.size() == 1, "a worker does not get its job");
  const std::string name = "Nats-Pin-Id: ";
  const std::string pin = jobs[0].raw.substr(jobs[0].raw.find(name) + name.size(), 22);
  world.subscribe("$JS.EVENT.ADVISORY.CONSUMER.UNPINNED.>");
  const auto is_unpinned = [&world] {
    return std::ranges::any_of(world.take_received(), [](const Frame& frame) {
      return mentions(frame.subject, "UNPINNED");
    });
  };
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(100 + draw(world, 200)), world.now() + seconds(12));
  }
  const std::string pull = R"({"group":"g","expires":1000000000,"id":")" + pin + "\"}";
  for (int tick = 0; tick < 300; ++tick) {
    world.send({"A.other", "ignored", "", "reading"});
    if (tick % 6 == 0) {
      world.send({next_job, "job", "", pull});
    }
    if (tick % 80 == 20) {
      world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "", ""});
    }
    world.wait(milliseconds(50));
  }
  require(!is_unpinned(), "a client that keeps pulling loses its pin");
  world.wait(seconds(3));
  require(is_unpinned(), "a client that has stopped pulling keeps its pin");
}

// The job waits for its dead-letter stream, which does not exist.
void move_the_worker_of_a_terminated_job(TaskWorld& world) {
  world.create_stream("A");
  const std::string settings = R"("ack_policy":"explicit","ack_wait":1000000000,)"
                               R"("metadata":{"rubus.dead_letter":"D.x"},"deliver_subject":)";
  add_consumer(world, "C", settings + R"("first")");
  store_messages(world, "A.job", 1);
  LoadConnection first(world.stage(), world.nodes()[0], "first", "first");
  first.flush();
  world.wait(milliseconds(300));
  std::string ack_subject;
  first.read([&ack_subject](const Frame& frame) { ack_subject = frame.reply; });
  require(!ack_subject.empty(), "a worker does not get its job");
  world.send({ack_subject, "", "", "+TERM"});
  first.close();
  world.wait(seconds(2));
  add_consumer(world, "C", settings + R"("second")");
  world.subscribe("second");
  world.wait(seconds(3));
  require(world.take_received().empty(), "a terminated job runs again");
}

// Pulls one job without an expiry. Like nats.c, it does not ask again after a reconnect.
class PatientWorker {
 public:
  PatientWorker(TaskWorld& world, std::uint32_t node, std::string inbox)
      : world_(world), inbox_(std::move(inbox)) {
    connect(node);
    connection_->publish(next_job, inbox_, R"({"batch":1})");
    connection_->flush();
  }
  void connect(std::uint32_t node) {
    connection_ =
        std::make_unique<LoadConnection>(world_.stage(), world_.nodes()[node], inbox_, inbox_);
    connection_->allow_disconnect();
    connection_->flush();
  }
  void read() {
    connection_->read([this](const Frame& frame) { ++(frame.reply.empty() ? statuses : jobs); });
  }
  void close() { connection_->close(); }

  std::size_t statuses = 0;
  std::size_t jobs = 0;

 private:
  TaskWorld& world_;
  const std::string inbox_;
  std::unique_ptr<LoadConnection> connection_;
};

void create_a_consumer_on_node_1(TaskWorld& world) {
  world.create_stream("A");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  move_leader(world, "A", 1);
}

// The worker's own server leads the stream, so no other relay knows its pull.
void lose_an_endless_pull(TaskWorld& world) {
  create_a_consumer_on_node_1(world);
  PatientWorker worker(world, 1, "worker.inbox");
  world.wait(seconds(1));
  if (one_in(world, 2)) {  // the followers then know the pull only from a checkpoint
    world.create_stream("O");
    store_messages(world, "O.x", 1);
    world.api("STREAM.MSG.DELETE.O", R"({"seq":1})");
    for (const std::uint32_t follower : {0U, 2U}) {
      world.wait(seconds(3));
      world.inject({FaultKind::crash, {follower}, {}, 100'000, 0});
    }
    world.wait(seconds(3));
  }
  if (one_in(world, 2)) {
    world.subscribe("worker.>");  // an onlooker is not the worker
  }
  constexpr std::array kinds{FaultKind::crash, FaultKind::power_off, FaultKind::stop};
  const FaultKind kind = kinds.at(world.random().below(kinds.size()));
  const bool ends_all = kind == FaultKind::stop || one_in(world, 2);
  for (std::uint32_t node = 0; node < 3; ++node) {
    if (ends_all || node == 1) {
      world.inject({kind, {node}, {}, 9'000'000, 0});
    }
  }
  world.wait(seconds(10));
  world.end_faults();
  worker.read();
  worker.close();
  worker.connect(static_cast<std::uint32_t>(draw(world, 3)));
  store_messages(world, "A.job", 1);
  world.wait(seconds(10));
  worker.read();
  require(worker.jobs + worker.statuses > 0, "a worker waits for ever for a pull that is lost");
  worker.close();
}

// The route to the paused leader stays open, and still shows the worker's subscription.
void leave_a_paused_leader(TaskWorld& world) {
  create_a_consumer_on_node_1(world);
  PatientWorker worker(world, 1, "worker");
  world.wait(seconds(1));
  world.inject({FaultKind::freeze, {1}, {}, 20'000'000, 0});
  world.wait(seconds(2 + draw(world, 10)));
  worker.close();
  worker.connect(2);
  world.wait(seconds(8));
  worker.read();
  require(worker.statuses == 1, "a worker that has left a paused leader gets no status");
  worker.close();
}

// A relay repeats the pull, or it was served just before the change.
void keep_an_endless_pull(TaskWorld& world) {
  create_a_consumer_on_node_1(world);
  const bool is_planned = one_in(world, 2);
  PatientWorker served(world, 2, "served");
  world.wait(milliseconds(100));
  PatientWorker waiting(world, is_planned ? 1 : 2, "waiting");
  world.wait(milliseconds(200 + draw(world, 200)));
  store_messages(world, "A.job", 1);
  if (is_planned) {
    world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "", ""});
  } else {
    world.wait(seconds(1));
    world.inject({FaultKind::crash, {1}, {}, 1'000'000, 0});
  }
  world.wait(seconds(15));
  store_messages(world, "A.job", 1);
  world.wait(seconds(1));
  for (PatientWorker* const worker : {&served, &waiting}) {
    worker->read();
    require(worker->jobs == 1 && worker->statuses == 0, "a leader ends a pull that was not lost");
    worker->close();
  }
}

void disable_index_cache(Scenario& scenario) { scenario.knobs.index_cache = 0; }

}  // namespace

std::vector<Task> waiting_worker_tasks() {
  std::vector<Task> tasks = {
      {.name = "trims/held_acks",
       .play = acknowledge_during_a_removal,
       .nodes = {1},
       .configure = disable_index_cache},
      {.name = "trims/held_pulls",
       .play = pull_during_a_removal,
       .nodes = {1},
       .configure = disable_index_cache},
      {.name = "trims/held_pushes",
       .play = push_during_a_removal,
       .nodes = {1},
       .configure = disable_index_cache},
      {.name = "settings/moved_worker",
       .play = move_the_worker_of_a_terminated_job,
       .nodes = {3, 1}},
      {.name = "leaders/held_pin", .play = keep_a_pin_during_a_step_down, .nodes = {3}},
      {.name = "leaders/lost_pull", .play = lose_an_endless_pull, .nodes = {3}},
      {.name = "leaders/lost_pull_paused", .play = leave_a_paused_leader, .nodes = {3}},
      {.name = "leaders/kept_pull", .play = keep_an_endless_pull, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.store_mib = 16;
    task.has_random_faults = false;
  }
  return tasks;
}

}  // namespace rubus::sim
