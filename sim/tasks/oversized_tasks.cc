// Buckets whose keys do not fit a node's memory. The node must stay within its limit, name the
// bucket, and serve it again after a purge. See ADR 83.
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

constexpr std::int64_t low_limit_mib = 56;  // a budget of 35 MiB
constexpr std::size_t key_bytes = 1000;
constexpr std::uint64_t too_many_keys = 36'000;

SubjectOf keys_from(std::uint64_t first) {
  return [first, key = long_subjects("A", UINT64_MAX, key_bytes)](std::uint64_t number) {
    return key(first + number);
  };
}

void restart_with_low_limit(Node& node) {
  node.end(false);
  node.set_memory_limit(low_limit_mib);
  node.start_later(0);
}

void wait_until_oversized(TaskWorld& world, Node& node) {
  world.eventually(seconds(30), "/healthz does not name an oversized stream", [&] {
    return mentions(world.monitor(node, "/healthz"), "purge or delete the stream");
  });
}

void require_refusal(TaskWorld& world, const std::string& name, const std::string& body) {
  constexpr std::uint64_t stream_offline = 10194;
  const Frame reply = world.request("$JS.API." + name, body);
  require(number_in(reply.payload(), "err_code") == stream_offline,
          name + " of an oversized stream is answered with: " + reply.raw);
}

// The purge keeps the last sequence and the consumer C, which has made `deliveries`.
void purge_and_continue(TaskWorld& world, std::uint64_t last, std::uint64_t deliveries) {
  const std::string purged = world.api("STREAM.PURGE.A");
  require(number_in(purged, "purged") == last, "a purge is answered with: " + purged);
  world.end_faults();
  for (std::uint64_t added = 0; added <= 1000; added += 1000) {
    const std::string info = world.api("STREAM.INFO.A");
    require(number_in(info, "messages") == added && number_in(info, "last_seq") == last + added &&
                number_in(info, "max_msgs_per_subject") == 1,
            "after a purge the stream is: " + info);
    const std::string consumer = world.api("CONSUMER.INFO.A.C");
    require(number_in(consumer, "consumer_seq") == deliveries + added &&
                number_in(consumer, "num_ack_pending") == 0,
            "after a purge the consumer is: " + consumer);
    if (world.nodes().size() > 1) {
      wait_for_replicas(world, "A");
    }
    if (added == 0) {
      publish_many(world, keys_from(0), 1000, 20'000);  // enough for a checkpoint
      consume(world, "C", 1000, true);
      world.wait(seconds(2));
      world.restart_all();
      world.end_faults();
    }
  }
}

void lower_the_limit(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  world.create_stream("B");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  publish_many(world, keys_from(0), too_many_keys);
  consume(world, "C", 30, true);
  consume(world, "C", 20, false);
  world.wait(seconds(2));
  for (Node& node : world.nodes()) {
    restart_with_low_limit(node);
  }
  for (Node& node : world.nodes()) {
    wait_until_oversized(world, node);
  }
  store_messages(world, "B.x", 10);
  const std::string info = world.api("STREAM.INFO.A");
  require(number_in(info, "messages") == too_many_keys, "an oversized stream is: " + info);
  const Instant asked = world.now();
  const std::string list = world.api("STREAM.LIST");
  require(mentions(list, R"("missing":["A"])") && world.now() < asked + seconds(1),
          "a list waits for an oversized stream, or does not name it: " + list);
  require(mentions(world.api("STREAM.NAMES"), R"("A")"), "an oversized stream has no name");
  const Frame other =
      world.request("$JS.API.STREAM.CREATE.O", R"({"name":"O","subjects":["A.x"]})");
  require(mentions(other.raw, "subjects overlap"),
          "a stream takes the subjects of an oversized one: " + other.raw);
  require_refusal(world, "STREAM.PURGE.A", R"({"keep":1})");
  require_refusal(world, "STREAM.PURGE.A", R"({"filter":"A.x"})");
  require_refusal(world, "CONSUMER.INFO.A.C", {});
  purge_and_continue(world, too_many_keys, 50);
}

// The leader accepts keys while the smallest node is away. With odd seeds that node then receives
// a snapshot, and with even ones an older snapshot and the rest of the log.
void overfill_an_absent_replica(TaskWorld& world) {
  Node& small = world.nodes()[2];
  restart_with_low_limit(small);
  world.end_faults();
  world.create_stream("A", one_per_subject);
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  move_leader(world, "A", 0);
  if (world.stage().scenario.seed % 2 == 0) {
    // During a snapshot the leader delays its checkpoints, and so keeps its log.
    small.end(false);
    world.wait(seconds(3));
    publish_many(world, keys_from(0), 18'000);
    const std::size_t files = small.disk(0).files().size();
    small.start_later(0);
    for (const Instant end = world.now() + seconds(10); small.disk(0).files().size() < files + 2;) {
      require(world.now() < end, "no snapshot arrives");
      world.wait(milliseconds(1));
    }
  }
  const std::uint64_t before = number_in(world.api("STREAM.INFO.A"), "messages");
  small.end(false);
  world.wait(seconds(1));
  const std::uint64_t added = (too_many_keys - before) / 250 * 250;
  publish_many(world, keys_from(too_many_keys), added);
  small.start_later(0);
  wait_until_oversized(world, small);

  // The others go on, even if the small node is asked to lead.
  world.request("$JS.API.STREAM.LEADER.STEPDOWN.A", R"({"placement":{"preferred":"node2"}})");
  world.wait(seconds(2));
  store_messages(world, "A.more", 1);
  consume(world, "C", 30, true);
  world.wait(seconds(2));
  purge_and_continue(world, before + added + 1, 30);
}

}  // namespace

std::vector<Task> oversized_tasks() {
  std::vector<Task> tasks = {
      {.name = "memory/lowered_limit", .play = lower_the_limit, .nodes = {1, 3}},
      {.name = "memory/absent_replica", .play = overfill_an_absent_replica, .nodes = {3}},
  };
  for (Task& task : tasks) {
    // With large segments, the leader keeps the entries that a follower has missed.
    task.store_mib = task.play == lower_the_limit ? 480 : 4096;
    task.memory_mib = 1024;
    task.has_random_faults = false;
  }
  return tasks;
}

}  // namespace rubus::sim
