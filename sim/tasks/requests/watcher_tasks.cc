// A watcher's last update is lost on its way. Its client must be able to notice that (ADR 121).
#include <map>
#include <string>
#include <vector>

#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// Two ordered consumers, "changed" and "idle", whose client is on a follower.
class Watchers {
 public:
  explicit Watchers(TaskWorld& world, std::uint32_t leader)
      : world_(world),
        sender_(world.stage(), world.nodes()[leader], "sender", "unused"),
        watcher_(world.stage(), world.nodes()[(leader + 1) % 3], "watcher", "changed,idle") {
    world.wait(milliseconds(500));
    for (const std::string name : {"changed", "idle"}) {
      std::string request =
          R"({"stream_name":"S","config":{"ack_policy":"none","max_deliver":1,)"
          R"("flow_control":true,"idle_heartbeat":5000000000,"deliver_subject":")";
      request.append(name).append(R"(","filter_subject":"S.)").append(name).append("\"}}");
      world.api("CONSUMER.CREATE.S." + name, request);
    }
  }

  void update() {
    sender_.publish("S.changed", {}, "value");
    sender_.flush();
  }

  // What the client has received by then, by subject. A heartbeat has the consumer's name.
  std::map<std::string, int> count_after(Duration time) {
    world_.wait(time);
    std::map<std::string, int> counts;
    watcher_.read([&counts](const Frame& frame) { ++counts[std::string(frame.subject)]; });
    return counts;
  }

  void expect_a_noticeable_loss() {
    std::map<std::string, int> counts = count_after(seconds(20));
    require(counts["changed"] == 0 || counts["S.changed"] == 1, "a heartbeat hides a lost update");
    require(counts["idle"] > 0, "a watcher that has lost nothing gets no heartbeats");
    require(count_after(seconds(20))["changed"] > 0, "heartbeats do not resume");
  }

  void close() {
    watcher_.close();
    sender_.close();
  }

 private:
  TaskWorld& world_;
  LoadConnection sender_;
  LoadConnection watcher_;
};

void watch_through_lost_routes(TaskWorld& world) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  const std::uint32_t follower = (leader + 1) % 3;
  Watchers watchers(world, leader);
  world.inject({FaultKind::partition, {follower}, {}, 7'000'000 + draw(world, 3'000'000), 0});
  watchers.update();
  watchers.expect_a_noticeable_loss();
  // A route that is only reset, as in a restart, is no reason to recreate a consumer.
  watchers.update();
  world.wait(seconds(1));
  world.inject({FaultKind::cut, {leader, follower}, {}, 1000, 0});
  require(watchers.count_after(seconds(20))["changed"] > 0, "a new route stops the heartbeats");
  watchers.close();
}

// The other follower has committed the delivery that the leader takes with it.
void watch_through_a_lost_leader(TaskWorld& world) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  Watchers watchers(world, leader);
  world.inject({FaultKind::clog, {leader, (leader + 1) % 3}, {}, 2'000'000, 0});
  watchers.update();
  world.wait(milliseconds(700));
  world.inject({FaultKind::power_off, {leader}, {}, 1'000'000 + draw(world, 15'000'000), 0});
  if (one_in(world, 2)) {
    world.wait(seconds(4));
    world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", {});
    require(watchers.count_after(seconds(16))["changed"] == 0, "a step-down hides a lost update");
  } else {
    watchers.expect_a_noticeable_loss();
  }
  watchers.close();
}

void watch_through_a_step_down(TaskWorld& world) {
  world.create_stream("S");
  Watchers watchers(world, world.leader_of("S"));
  watchers.update();
  for (int round = 0; round < 2; ++round) {
    world.wait(seconds(1));
    world.api("STREAM.LEADER.STEPDOWN.S");
    watchers.count_after(seconds(1));
    require(watchers.count_after(seconds(6))["changed"] > 0, "a step-down stops the heartbeats");
  }
  watchers.close();
}

}  // namespace

std::vector<Task> watcher_tasks() {
  std::vector<Task> tasks = {
      {.name = "outages/watcher", .play = watch_through_lost_routes},
      {.name = "outages/watcher_leader", .play = watch_through_a_lost_leader},
      {.name = "outages/watcher_step_down", .play = watch_through_a_step_down}};
  for (Task& task : tasks) {
    task.nodes = {3};
    task.has_random_faults = false;
  }
  return tasks;
}

}  // namespace rubus::sim
