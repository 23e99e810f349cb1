// A cumulative ack covers no delivery that was lost with a route (ADR 121).
#include <set>
#include <string>
#include <vector>

#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

void acknowledge_all_across_a_lost_route(TaskWorld& world) {
  constexpr std::size_t messages = 200;
  world.create_stream("S");
  const bool is_push = one_in(world, 2);
  const std::string ack_wait = one_in(world, 2) ? "30000000000" : "1500000000";
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"all","ack_wait":)" +
                ack_wait + (is_push ? R"(,"deliver_subject":"worker"}})" : "}}"));
  const std::uint32_t leader = world.leader_of("S");
  const std::uint32_t follower = (leader + 1) % 3;
  LoadConnection sender(world.stage(), world.nodes()[leader], "sender", "unused");
  LoadConnection worker(world.stage(), world.nodes()[follower], "worker", "worker");
  std::set<std::string> received;
  for (std::size_t tick = 0; tick < 4 * messages && received.size() < messages; ++tick) {
    if (tick == 20) {
      const FaultKind kind = one_in(world, 2) ? FaultKind::freeze : FaultKind::partition;
      world.inject({kind, {follower}, {}, 7'000'000 + draw(world, 3'000'000), 0});
    }
    if (tick < messages) {
      sender.publish("S.a", {}, std::to_string(tick));
      sender.flush();
    }
    if (!is_push && tick % 50 == 0) {
      worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker",
                     R"({"batch":500,"expires":30000000000})");
    }
    worker.read([&](const Frame& frame) {
      if (!frame.reply.empty()) {
        received.emplace(frame.payload());
        worker.publish(frame.reply, {}, "+ACK");
      }
    });
    worker.flush();
    world.wait(milliseconds(100));
  }
  const std::size_t stored = number_in(world.api("STREAM.INFO.S"), "messages");
  require(stored > messages / 2 && received.size() == stored,
          "a worker gets " + std::to_string(received.size()) + " of " + std::to_string(stored));
  worker.close();
  sender.close();
}

// The lost delivery has used up the only pull, and the leader crashes after the route's return.
void crash_after_a_lost_delivery(TaskWorld& world) {
  const std::string next = "$JS.API.CONSUMER.MSG.NEXT.S.C";
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"all"}})");
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection sender(world.stage(), world.nodes()[leader], "sender", "unused");
  LoadConnection worker(world.stage(), world.nodes()[(leader + 1) % 3], "worker", "worker");
  worker.publish(next, "worker", "1");
  worker.flush();
  world.wait(seconds(1));
  world.inject({FaultKind::partition, {(leader + 1) % 3}, {}, 8'000'000, 0});
  for (const char* const payload : {"first", "second"}) {
    sender.publish("S.a", {}, payload);
  }
  sender.flush();
  world.wait(seconds(12));
  sender.close();
  world.inject({FaultKind::crash, {leader}, {}, 3'000'000, 0});
  world.wait(seconds(5));
  worker.publish(next, "worker", "1");
  worker.flush();
  world.wait(seconds(1));
  std::vector<std::string> received;
  worker.read([&received](const Frame& frame) {
    if (!frame.reply.empty()) {
      received.emplace_back(frame.payload());
    }
  });
  require(!received.empty() && received.front() == "first", "a worker skips a lost delivery");
  worker.close();
}

// Only the server that carried the deliveries counts, and only if it has kept running.
void repeat_nothing_after_a_restart(TaskWorld& world) {
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"all",)"
            R"("ack_wait":300000000000}})");
  store_messages(world, "S.a", 10);
  const std::uint32_t leader = world.leader_of("S");
  const auto pull_through = [&world](std::uint32_t node) {
    LoadConnection worker(world.stage(), world.nodes()[node % 3], "worker", "worker");
    worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker", R"({"batch":50,"no_wait":true})");
    worker.flush();
    world.wait(seconds(1));
    std::size_t count = 0;
    worker.read([&count](const Frame& frame) { count += frame.reply.empty() ? 0U : 1U; });
    worker.close();
    return count;
  };
  require(pull_through(leader + 1) >= 10, "a worker gets too few messages");
  world.inject({FaultKind::cut, {leader, (leader + 2) % 3}, {}, 1000, 0});
  world.wait(seconds(3));
  world.inject({FaultKind::crash, {(leader + 1) % 3}, {}, 500'000, 0});
  world.wait(seconds(5));
  require(pull_through(leader + 1) + pull_through(leader + 2) == 0, "a new route repeats messages");
}

}  // namespace

std::vector<Task> cumulative_ack_tasks() {
  return {{.name = "outages/cumulative_acks",
           .play = acknowledge_all_across_a_lost_route,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "outages/cumulative_crash",
           .play = crash_after_a_lost_delivery,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "outages/cumulative_restart",
           .play = repeat_nothing_after_a_restart,
           .nodes = {3},
           .has_random_faults = false}};
}

}  // namespace rubus::sim
