// A server's process pauses for longer than a dead link is tolerated, but its host works (ADR 121).
#include <functional>
#include <string>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr Duration reading_interval = milliseconds(100);
constexpr Duration silence_noticed = milliseconds(6'500);
constexpr std::uint64_t bulk_messages = 60;

// More than a reader's window. Calls `read` meanwhile, and for a second afterwards.
void store_bulk(TaskWorld& world, const std::function<void()>& read) {
  for (std::uint64_t stored = 0; stored < bulk_messages; ++stored, read()) {
    const PublishCounts counts = world.publish({{"S.a", 40'000}});
    require(counts.stored == 1, "a publish fails during a pause: " + counts.failure);
  }
  for (int turn = 0; turn < 10; ++turn, read()) {
    world.wait(reading_interval);
  }
}

// Each payload is the next number.
void read_in_order(LoadConnection& reader, std::uint64_t& received) {
  reader.read([&received](const Frame& frame) {
    ++received;
    require(frame.payload() == number_text(received),
            "a pause loses or repeats message " + number_text(received));
  });
}

std::uint64_t count_messages(LoadConnection& reader) {
  std::uint64_t received = 0;
  reader.read([&received](const Frame& /*frame*/) { ++received; });
  return received;
}

// The paused server has a subscriber and the client of a consumer without acks.
void read_through_a_pause(TaskWorld& world) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  Node& paused = world.nodes()[(leader + 1) % 3];
  LoadConnection sensor(world.stage(), world.nodes()[leader], "sensor", "unused");
  LoadConnection subscriber(world.stage(), paused, "subscriber", "S.a");
  LoadConnection watcher(world.stage(), paused, "watcher", "deliveries");
  world.wait(milliseconds(100 + draw(world, 2000)));
  world.api("CONSUMER.CREATE.S.C", R"({"stream_name":"S","config":{"name":"C",)"
                                   R"("ack_policy":"none","deliver_subject":"deliveries"}})");
  const std::int64_t pause_us = 4'000'000 + draw(world, 25'000'000);
  world.inject({FaultKind::freeze, {paused.number()}, {}, pause_us, 0});
  std::uint64_t sent = 0;
  for (const Instant end = world.now() + microseconds(pause_us) + seconds(2); world.now() < end;) {
    sensor.publish("S.a", {}, number_text(++sent));
    sensor.flush();
    world.wait(reading_interval);
  }
  for (LoadConnection* const reader : {&subscriber, &watcher}) {
    std::uint64_t received = 0;
    read_in_order(*reader, received);
    require(received == sent, "a pause loses the last messages");
    reader->close();
  }
  sensor.close();
}

// A queue group has a member on a server that pauses or dies, and one on a server that works.
// With four nodes, the sender is on a leaf node.
void share_work_during_a_pause(TaskWorld& world) {
  std::uint32_t hub = 0;
  for (std::uint32_t node = 1; node < 3; ++node) {
    hub = mentions(world.monitor(world.nodes()[node], "/leafz"), "node3") ? node : hub;
  }
  const std::uint32_t silent = hub == 2 ? 1 : 2;
  Node& origin = world.nodes()[world.nodes().size() == 4 ? 3 : hub];
  LoadConnection sender(world.stage(), origin, "sender", "unused");
  LoadConnection worker(world.stage(), world.nodes()[3 - hub - silent], "worker", "unused");
  LoadConnection absent(world.stage(), world.nodes()[silent], "absent", "unused");
  for (LoadConnection* const member : {&worker, &absent}) {
    member->subscribe("jobs", "workers");
    member->flush();
  }
  world.wait(milliseconds(100 + draw(world, 2000)));
  const auto share = [&](LoadConnection& member) {
    for (std::uint64_t job = 1; job <= 50; ++job) {
      sender.publish("jobs", {}, "job");
      sender.flush();
      world.wait(reading_interval);
    }
    return count_messages(member);
  };
  const bool dies = one_in(world, 2);
  absent.allow_disconnect();
  world.inject({dies ? FaultKind::power_off : FaultKind::freeze, {silent}, {}, 15'000'000, 0});
  world.wait(silence_noticed);
  const std::string routes = world.monitor(world.nodes()[hub], "/routez");
  require(mentions(routes, "node" + number_text(silent)) != dies,
          dies ? "the route to a dead host stays" : "the route to a paused server is closed");
  require(share(worker) == 50, "a queue group waits for a silent server");
  world.wait(seconds(5));
  require(dies || share(absent) > 0, "a queue group avoids a server that has resumed");
  for (LoadConnection* const each : {&sender, &worker, &absent}) {
    each->close();
  }
  world.end_faults();
}

// The pause is longer than the write deadline, and begins while a route has a backlog to write.
void write_through_a_pause(TaskWorld& world) {
  LoadConnection sensor(world.stage(), world.nodes()[0], "sensor", "unused");
  LoadConnection reader(world.stage(), world.nodes()[1], "reader", "core");
  world.wait(milliseconds(100 + draw(world, 2000)));
  world.stage().network.set_rate(0, 1, 1'000'000);
  constexpr std::uint64_t messages = 60;
  for (std::uint64_t sent = 0; sent < messages; ++sent) {
    sensor.publish("core", {}, std::string(10'000, 'x'));
    sensor.flush();
    world.wait(milliseconds(1));
  }
  world.inject({FaultKind::freeze, {0}, {}, 3'000'000 + draw(world, 20'000'000), 0});
  std::uint64_t received = 0;
  world.eventually(seconds(30), "a paused server takes its peer for a slow consumer", [&] {
    received += count_messages(reader);
    return received == messages;
  });
  sensor.close();
  reader.close();
}

// The route's socket is full for longer than the write deadline.
void fill_a_route_during_a_pause(TaskWorld& world) {
  LoadConnection sensor(world.stage(), world.nodes()[0], "sensor", "unused");
  LoadConnection reader(world.stage(), world.nodes()[1], "reader", "core");
  world.wait(milliseconds(100 + draw(world, 2000)));
  world.inject({FaultKind::freeze, {1}, {}, 12'000'000 + draw(world, 16'000'000), 0});
  world.wait(milliseconds(one_in(world, 2) ? 0 : draw(world, 8000)));
  for (std::uint64_t sent = 0; sent < bulk_messages; ++sent) {
    sensor.publish("core", {}, std::string(40'000, 'x'));
  }
  std::uint64_t received = 0;
  world.eventually(seconds(40), "a paused server is taken for a slow consumer", [&] {
    sensor.flush();
    received += count_messages(reader);
    return received == bulk_messages;
  });
  sensor.close();
  reader.close();
}

// Two workers wait at one consumer, and the server of the first pauses.
void pull_during_a_pause(TaskWorld& world) {
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C", R"({"stream_name":"S","config":{"durable_name":"C"}})");
  const std::uint32_t leader = world.leader_of("S");
  const std::uint32_t paused = leader == 1 ? 2 : 1;  // the task's own client is on node 0
  LoadConnection absent(world.stage(), world.nodes()[paused], "absent", "absent");
  LoadConnection worker(world.stage(), world.nodes()[leader], "worker", "worker");
  absent.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "absent", "100");
  absent.flush();
  world.wait(milliseconds(100 + draw(world, 2000)));
  world.inject({FaultKind::freeze, {paused}, {}, 15'000'000, 0});
  world.wait(silence_noticed);
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker", "10");
  worker.flush();
  store_messages(world, "S.job", 10);
  world.wait(seconds(1));
  require(count_messages(worker) == 10, "a job waits for a worker on a paused server");
  store_messages(world, "S.job", 5);
  world.wait(seconds(10));
  require(count_messages(absent) == 5, "a worker gets no jobs after its server's pause");
  absent.close();
  worker.close();
}

// A consumer feeds a stream whose leader pauses, and whose subscription there stays.
void feed_a_stream_during_a_pause(TaskWorld& world) {
  world.create_stream("S");
  world.create_stream("T");
  move_leader(world, "S", 0);
  move_leader(world, "T", 2);
  world.api("CONSUMER.CREATE.S.C", R"({"stream_name":"S","config":{"durable_name":"C",)"
                                   R"("ack_policy":"none","deliver_subject":"T.copy"}})");
  world.inject({FaultKind::freeze, {2}, {}, 15'000'000, 0});
  world.wait(silence_noticed);
  store_bulk(world, [] {});
  require(number_in(world.api("STREAM.INFO.T"), "messages") == bulk_messages,
          "a consumer waits for a stream's former leader");
  world.end_faults();
}

// A push consumer's group works, while the server of a plain subscriber to its deliveries pauses.
void observe_during_a_pause(TaskWorld& world) {
  world.create_stream("S");
  move_leader(world, "S", 0);
  LoadConnection worker(world.stage(), world.nodes()[draw(world, 2)], "worker", "unused");
  LoadConnection observer(world.stage(), world.nodes()[2], "observer", "deliveries");
  observer.allow_disconnect();
  worker.subscribe("deliveries", "workers");
  worker.flush();
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"none",)"
            R"("deliver_subject":"deliveries","deliver_group":"workers"}})");
  world.inject({FaultKind::freeze, {2}, {}, 15'000'000, 0});
  world.wait(silence_noticed);
  std::uint64_t received = 0;
  store_bulk(world, [&] { received += count_messages(worker); });
  require(received == bulk_messages, "a group waits for an observer on a paused server");
  worker.close();
  observer.close();
  world.end_faults();
}

// The only replica of a mirror's origin is on the server that pauses.
void read_a_mirror_during_a_pause(TaskWorld& world) {
  world.api("STREAM.CREATE.S", R"({"name":"S","subjects":["S.>"],"allow_direct":true})");
  world.api("STREAM.CREATE.M", R"({"name":"M","num_replicas":3,"mirror":{"name":"S"},)"
                               R"("allow_direct":true,"mirror_direct":true})");
  store_messages(world, "S.a", 1);
  world.wait(seconds(3));
  const std::uint32_t origin = world.leader_of("S");
  LoadConnection reader(world.stage(), world.nodes()[(origin + 1) % 3], "reader", "value");
  const auto answering_stream = [&] {
    reader.publish("$JS.API.DIRECT.GET.S.S.a", "value", {});
    reader.flush();
    world.wait(seconds(1));
    std::string headers;
    reader.read([&headers](const Frame& frame) { headers += frame.raw; });
    return headers;
  };
  world.inject({FaultKind::freeze, {origin}, {}, 20'000'000, 0});
  world.wait(silence_noticed + milliseconds(3500));
  require(mentions(answering_stream(), "Nats-Stream: M"), "no mirror answers for a paused origin");
  world.wait(seconds(15));
  count_messages(reader);
  const std::string later = answering_stream();
  require(mentions(later, "Nats-Stream: S") && !mentions(later, "Nats-Stream: M"),
          "not only the origin answers after its pause: " + later);
  reader.close();
  world.end_faults();
}

// The leader of a work queue's copy pauses, and its subscription to the queue's consumer stays.
void copy_a_queue_during_a_pause(TaskWorld& world) {
  world.create_stream("W", R"(,"retention":"workqueue")");
  std::string origin = R"({"name":"W"})";
  if (one_in(world, 2)) {  // a consumer of the user's, whose subject every leader shares
    world.api("CONSUMER.CREATE.W.C",
              R"({"stream_name":"W","config":{"durable_name":"C","ack_policy":"flow_control",)"
              R"("deliver_subject":"copies","flow_control":true,"idle_heartbeat":1000000000}})");
    origin = R"({"name":"W","consumer":{"name":"C","deliver_subject":"copies"}})";
  }
  world.api("STREAM.CREATE.S", R"({"name":"S","num_replicas":3,)" +
                                   (one_in(world, 2) ? R"("mirror":)" + origin + "}"
                                                     : R"("sources":[)" + origin + "]}"));
  move_leader(world, "W", 0);
  move_leader(world, "S", 2);
  world.wait(seconds(3));
  const auto stored = [&world](const std::string& stream) {
    // api() would wait until the info has no error of a source.
    return number_in(world.request("$JS.API.STREAM.INFO." + stream, {}).payload(), "messages");
  };
  world.inject({FaultKind::freeze, {2}, {}, 25'000'000, 0});
  store_messages(world, "W.job", 10);
  world.wait(seconds(15));
  require(stored("S") == 10, "a copy waits for its paused leader");
  world.wait(seconds(12));
  store_messages(world, "W.job", 10);
  world.wait(seconds(10));
  require(stored("S") == 20 && stored("W") == 0, "the resumed leader disturbs the copy");
  world.end_faults();
}

// The leader pauses beyond the inactive threshold of a consumer whose worker keeps polling.
void poll_during_a_pause(TaskWorld& world) {
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C", R"({"stream_name":"S","config":{"durable_name":"C",)"
                                   R"("ack_policy":"explicit","inactive_threshold":10000000000}})");
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection worker(world.stage(), world.nodes()[(leader + 1) % 3], "worker", "worker");
  LoadConnection watcher(world.stage(), world.nodes()[leader], "watcher",
                         "$JS.EVENT.ADVISORY.CONSUMER.DELETED.>");
  const std::int64_t pause_us = 12'000'000 + draw(world, 90'000'000);
  for (std::int64_t second = 0; second < 10 + pause_us / 1'000'000; ++second) {
    if (second == 2) {
      world.inject({FaultKind::freeze, {leader}, {}, pause_us, 0});
      // Its timers fire before it hears of its successor.
      world.inject({FaultKind::partition, {leader}, {}, pause_us + 300'000, 0});
    }
    worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker", R"({"batch":1,"no_wait":true})");
    worker.flush();
    world.wait(seconds(1));
    count_messages(worker);
  }
  require(count_messages(watcher) == 0, "a consumer in use is announced as deleted");
  watcher.close();
  require(number_in(world.api("CONSUMER.LIST.S"), "total") == 1, "a consumer in use is deleted");
  worker.close();
}

}  // namespace

std::vector<Task> pause_tasks() {
  std::vector<Task> tasks = {
      {.name = "outages/long_pause", .play = read_through_a_pause, .nodes = {3}},
      {.name = "outages/queue_group", .play = share_work_during_a_pause, .nodes = {3, 4}},
      {.name = "outages/unwritten", .play = write_through_a_pause, .nodes = {3}},
      {.name = "outages/feed", .play = feed_a_stream_during_a_pause, .nodes = {3}},
      {.name = "outages/observer", .play = observe_during_a_pause, .nodes = {3}},
      {.name = "outages/workers", .play = pull_during_a_pause, .nodes = {3}},
      {.name = "outages/polling", .play = poll_during_a_pause, .nodes = {3}},
      {.name = "outages/queue_copy", .play = copy_a_queue_during_a_pause, .nodes = {3}},
      {.name = "outages/mirror_direct", .play = read_a_mirror_during_a_pause, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.store_mib = 16;
    task.has_random_faults = false;
    task.configure = make_last_of_four_a_leaf;
  }
  tasks.push_back(
      {.name = "outages/full_route",
       .play = fill_a_route_during_a_pause,
       .nodes = {3},
       .has_random_faults = false,
       .configure = [](Scenario& scenario) { scenario.knobs.peer_write_deadline_ms = 10'000; }});
  return tasks;
}

}  // namespace rubus::sim
