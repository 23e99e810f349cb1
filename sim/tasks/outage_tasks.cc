// How long clients wait when a leader changes or the network fails, in virtual time (ADR 121).
#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// A publisher on each node but one, which sends at a fixed pace and waits for nothing.
class PacedPublishers {
 public:
  PacedPublishers(TaskWorld& world, std::uint32_t absent) : world_(world) {
    for (Node& node : world.nodes()) {
      if (node.number() != absent) {
        const std::string name = "paced" + number_text(node.number());
        publishers_.push_back({{world.stage(), node, name, name + ".*"}, name, {}});
      }
    }
    run(milliseconds(200), milliseconds(10));
  }

  void run(Duration time, Duration interval) {
    for (const Instant end = world_.now() + time; world_.now() < end; world_.wait(interval)) {
      for (Publisher& each : publishers_) {
        each.connection.read([&](const Frame& frame) {
          if (number_in(frame.payload(), "seq") != 0) {
            longest_pause_ = std::max(longest_pause_, world_.now() - each.acknowledged_at);
            each.acknowledged_at = world_.now();
          }
        });
        const std::string number = number_text(++sent_);
        each.connection.publish("S.a", each.name + "." + number, number);
        each.connection.flush();
      }
    }
  }

  // From now on, and for `time`, no publisher waits longer than `limit` for its next ack.
  void require_pauses_within(Duration limit, Duration time, const std::string& after) {
    longest_pause_ = {};
    for (Publisher& each : publishers_) {
      each.acknowledged_at = world_.now();
    }
    run(time, std::min(limit / 20, milliseconds(25)));
    for (Publisher& each : publishers_) {
      longest_pause_ = std::max(longest_pause_, world_.now() - each.acknowledged_at);
      each.connection.close();
    }
    require(longest_pause_ <= limit,
            "a publisher waits " +
                number_text(static_cast<std::uint64_t>(longest_pause_.nanoseconds / 1'000'000)) +
                " ms after " + after);
  }

 private:
  struct Publisher {
    LoadConnection connection;
    std::string name;
    Instant acknowledged_at;
  };

  TaskWorld& world_;
  std::deque<Publisher> publishers_;
  std::uint64_t sent_ = 0;
  Duration longest_pause_;
};

constexpr std::uint32_t no_absent_node = 99;

void time_a_step_down(TaskWorld& world) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  PacedPublishers publishers(world, no_absent_node);
  world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", {});
  publishers.require_pauses_within(milliseconds(100), milliseconds(300), "a step-down");
  require(world.leader_of("S") != leader, "the stream has not changed its leader");
}

void time_a_failover(TaskWorld& world, FaultKind kind, Duration limit, const std::string& after) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  PacedPublishers publishers(world, leader);
  world.inject({kind, {leader}, {}, 3'000'000, 0});
  publishers.require_pauses_within(limit, limit + milliseconds(500), after);
  world.end_faults();
}

void time_a_kill(TaskWorld& world) {
  time_a_failover(world, FaultKind::crash, milliseconds(400), "a kill");
}

void time_a_silence(TaskWorld& world) {
  time_a_failover(world, one_in(world, 2) ? FaultKind::power_off : FaultKind::partition,
                  milliseconds(1500), "the leader went silent");
}

// All nodes lose each other. With four nodes, the last one is a leaf node.
void restart_the_switch(TaskWorld& world) {
  world.create_stream("S");
  PacedPublishers publishers(world, no_absent_node);
  const std::int64_t outage_us = 500'000 + draw(world, one_in(world, 2) ? 6'000'000 : 16'000'000);
  for (const Node& node : world.nodes()) {
    world.inject({FaultKind::partition, {node.number()}, {}, outage_us, 0});
  }
  publishers.run(microseconds(outage_us), milliseconds(100));
  const Duration limit = seconds(world.knobs().leaf != 0 ? 5 : 3);
  publishers.require_pauses_within(
      limit, limit + seconds(1),
      "an outage of " + number_text(static_cast<std::uint64_t>(outage_us / 1000)) + " ms");
}

// A process that is only busy loses its replication connections, but no route and no core message.
void pause_a_server(TaskWorld& world) {
  const auto last = static_cast<std::uint32_t>(world.nodes().size() - 1);
  const bool is_sender_paused = one_in(world, 2);
  LoadConnection sender(world.stage(), world.nodes()[0], "sender", "unused");
  LoadConnection receiver(world.stage(), world.nodes()[last], "receiver", "core");
  world.wait(milliseconds(100 + draw(world, 2000)));
  world.inject({FaultKind::freeze, {is_sender_paused ? 0 : last}, {}, 3'500'000, 0});
  std::uint64_t sent = 0;
  for (; sent < 100; ++sent) {
    sender.publish("core", {}, "reading");
    sender.flush();
    world.wait(milliseconds(50));
  }
  std::uint64_t received = 0;
  receiver.read([&received](const Frame& /*frame*/) { ++received; });
  require(received == sent, "a pause lost " + number_text(sent - received) + " core messages");
  sender.close();
  receiver.close();
}

// Two servers lose each other, but no election follows, because both still reach a majority.
void cut_one_link(TaskWorld& world) {
  world.create_stream("S");
  wait_for_replicas(world, "S");
  const std::uint32_t leader = world.leader_of("S");
  const std::size_t nodes = world.nodes().size();
  const auto other =
      static_cast<std::uint32_t>((leader + 1 + world.random().below(nodes - 1)) % nodes);
  PacedPublishers publishers(world, no_absent_node);
  world.inject({FaultKind::clog, {leader, other}, {}, 25'000'000, 0});
  publishers.run(seconds(10), milliseconds(100));
  world.create_stream("T");
  publishers.require_pauses_within(milliseconds(500), seconds(10), "the loss of one link");
  world.end_faults();
  world.eventually(seconds(20), "the leaders do not spread again",
                   [&] { return nodes > 3 || world.leader_of("S") != world.leader_of("T"); });
}

// Node 2 has no store, and its request reaches node 1 only when that has succeeded node 0.
void remove_through_a_failed_store(TaskWorld& world) {
  world.create_stream("S");
  wait_for_replicas(world, "S");
  move_leader(world, "S", 0);
  world.inject({FaultKind::outage, {2}, {}, 20'000'000, 0});
  store_messages(world, "S.a", 3);
  world.wait(seconds(5));
  LoadConnection client(world.stage(), world.nodes()[2], "asker", "asker.*");
  world.wait(milliseconds(100));
  for (const std::string operation : {"PURGE", "DELETE"}) {
    world.inject({FaultKind::clog, {1, 2}, {}, 1'000'000, 0});
    client.publish("$JS.API.STREAM." + operation + ".S", "asker." + operation, {});
    client.flush();
    world.wait(milliseconds(100));
    world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", {});
    world.wait(seconds(3));
    std::uint64_t answers = 0;
    client.read([&answers](const Frame& frame) {
      require(mentions(frame.payload(), "success"), std::string(frame.payload()));
      ++answers;
    });
    require(answers == 1, number_text(answers) + " answers to one " + operation);
  }
  client.close();
  world.end_faults();
}

// The only replica of a stream returns after the stream was deleted.
void return_with_a_deleted_stream(TaskWorld& world) {
  world.api("STREAM.CREATE.S", R"({"name":"S","subjects":["S.>"],"num_replicas":1})");
  store_messages(world, "S.a", 3);
  Node& host = world.nodes()[world.leader_of("S")];
  host.end(false);
  world.wait(seconds(3));
  world.api("STREAM.DELETE.S");
  world.inject({FaultKind::partition, {host.number()}, {}, 1000 + draw(world, 800'000), 0});
  host.start();
  while (!host.is_listening()) {
    world.wait(milliseconds(1));
  }
  LoadConnection client(world.stage(), host, "early", "early.*");
  for (std::uint64_t number = 0; number < 400; ++number) {
    client.publish("S.a", "early." + number_text(number), number_text(number));
    client.flush();
    world.wait(milliseconds(10));
    client.read([](const Frame& frame) {
      require(number_in(frame.payload(), "seq") == 0, "a deleted stream acknowledges a message");
    });
  }
  client.close();
  world.end_faults();
}

// A server returns over a slow link. Its checkpoint may be from the meta leader's current term.
void return_to_new_streams(TaskWorld& world) {
  Node& node = world.nodes()[world.random().below(3)];
  node.end(false);
  world.wait(seconds(3));
  const std::int64_t streams = 5 + draw(world, 10);
  for (std::int64_t number = 1; number <= streams; ++number) {
    const std::string name = "S" + number_text(static_cast<std::uint64_t>(number));
    world.api("STREAM.CREATE." + name, R"({"name":")" + name + R"(","metadata":{"note":")" +
                                           std::string(20'000, 'n') + "\"}}");
  }
  const std::int64_t bytes_per_second = one_in(world, 2) ? 200'000 : 20'000;
  for (const std::uint32_t distance : {1U, 2U}) {
    world.stage().network.set_rate((node.number() + distance) % 3, node.number(), bytes_per_second);
  }
  node.start_later(0);
  const Instant start = world.now();
  const std::string path = one_in(world, 2) ? "/healthz" : "/healthz?js-caught-up-only=true";
  while (!node.is_listening() || !mentions(world.monitor(node, path), R"("ok")")) {
    require(world.now() < start + seconds(90), "a returning server stays unhealthy");
    world.wait(milliseconds(5));
  }
  require(world.now() - start >= milliseconds(20'000'000 * streams / bytes_per_second),
          path + " passes before the link can have carried the metadata");
}

// A worker's server loses its routes, and with them a pull request. The stream may keep its leader.
void pull_through_lost_routes(TaskWorld& world) {
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C", R"({"stream_name":"S","config":{"durable_name":"C"}})");
  const auto cut = static_cast<std::uint32_t>(draw(world, 3));
  LoadConnection worker(world.stage(), world.nodes()[cut], "worker", "worker");
  LoadConnection sender(world.stage(), world.nodes()[(cut + 1) % 3], "sender", "unused");
  world.wait(milliseconds(500));
  world.inject(
      {one_in(world, 2) ? FaultKind::freeze : FaultKind::partition, {cut}, {}, 12'000'000, 0});
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker",
                 one_in(world, 2) ? "5" : R"({"batch":5,"expires":15000000000})");
  worker.flush();
  world.wait(seconds(10));
  sender.publish("S.a", {}, "job");
  sender.flush();
  world.wait(seconds(21));
  bool is_answered = false;
  worker.read([&is_answered](const Frame& /*frame*/) { is_answered = true; });
  require(is_answered, "a pull request gets neither the job nor a status");
  worker.close();
  sender.close();
}

// The subscriber of an ephemeral consumer stays connected to a server that loses its routes.
void subscribe_through_lost_routes(TaskWorld& world) {
  world.create_stream("S");
  const auto cut = static_cast<std::uint32_t>(draw(world, 3));
  LoadConnection reader(world.stage(), world.nodes()[cut], "reader", "reader");
  world.wait(milliseconds(500));
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"name":"C","deliver_subject":"reader"}})");
  const std::int64_t outage_us = 7'000'000 + draw(world, 30'000'000);
  world.inject(
      {one_in(world, 2) ? FaultKind::freeze : FaultKind::partition, {cut}, {}, outage_us, 0});
  world.wait(microseconds(outage_us) + seconds(5));
  store_messages(world, "S.a", 1);
  world.wait(seconds(1));
  bool has_message = false;
  reader.read([&has_message](const Frame& /*frame*/) { has_message = true; });
  require(has_message, "an outage ends the consumer of a client that stays connected");
  reader.close();
  // Further outages must not keep the unused consumer for ever.
  const std::uint32_t follower = (world.leader_of("S") + 1) % 3;
  for (int count = 0; count < 3; ++count) {
    world.inject({FaultKind::freeze, {follower}, {}, 8'000'000, 0});
    world.wait(seconds(30));
  }
  require(number_in(world.api("STREAM.INFO.S"), "consumer_count") == 0, "an unused consumer stays");
}

// What a client sends to its server while that does not run is stored, in order (ADR 171).
void publish_into_a_pause(TaskWorld& world) {
  world.create_stream("S");
  const auto paused =
      one_in(world, 2) ? world.leader_of("S") : static_cast<std::uint32_t>(draw(world, 3));
  LoadConnection sensor(world.stage(), world.nodes()[paused], "sensor", "sensor.*");
  world.wait(milliseconds(500));
  const std::int64_t pause_us = 1'300'000 + draw(world, 12'000'000);
  std::uint64_t sent = 0;
  if (one_in(world, 3)) {  // a short pause just before, so that the relay already holds a message
    world.inject({FaultKind::slow, {paused, (paused + 1) % 3}, {}, 600'000, 50'000});
    world.inject({FaultKind::freeze, {paused}, {}, 505'000, 0});
    sensor.publish("S.a", "sensor." + number_text(++sent), "reading");
    sensor.flush();
    world.wait(milliseconds(510));
  }
  world.inject({FaultKind::freeze, {paused}, {}, pause_us, 0});
  for (const Instant end = world.now() + microseconds(pause_us) + seconds(1); world.now() < end;) {
    world.wait(milliseconds(40));
    sensor.publish("S.a", "sensor." + number_text(++sent), "reading");
    sensor.flush();
  }
  world.wait(seconds(3));
  std::uint64_t stored = 0;
  sensor.read([&stored](const Frame& frame) {
    stored += frame.subject == "sensor." + number_text(number_in(frame.payload(), "seq")) ? 1U : 0U;
  });
  require(stored == sent, "after a pause, " + number_text(stored) + " of " + number_text(sent) +
                              " publishes are stored in their place");
  sensor.close();
}

// A leaf node may move to another server of its hub while the first does not run.
void pause_the_hub_of_a_leaf(TaskWorld& world) {
  world.create_stream("S");
  LoadConnection sensor(world.stage(), world.nodes()[3], "sensor", "sensor.*");
  world.wait(milliseconds(500 + draw(world, 2000)));
  const std::int64_t pause_us = 3'000'000 + draw(world, 10'000'000);
  for (std::uint32_t hub = 0; hub < 3; ++hub) {
    if (mentions(world.monitor(world.nodes()[hub], "/leafz"), "node3")) {
      world.inject({FaultKind::freeze, {hub}, {}, pause_us, 0});
    }
  }
  std::uint64_t sent = 0;
  for (const Instant end = world.now() + microseconds(pause_us) + seconds(4); world.now() < end;) {
    sensor.publish("S.a", "sensor." + number_text(++sent), "reading");
    sensor.flush();
    world.wait(milliseconds(40));
  }
  world.wait(seconds(2));
  std::map<std::uint64_t, std::uint64_t> readings;  // by sequence
  sensor.read([&readings](const Frame& frame) {
    readings[number_in(frame.payload(), "seq")] =
        parse_unsigned(frame.subject.substr(7)).value_or(0);
  });
  sensor.close();
  readings.erase(0);
  std::uint64_t last = 0;
  for (const auto& [sequence, reading] : readings) {
    require(std::exchange(last, reading) < reading,
            "a leaf node's messages are stored out of order");
  }
  require(last == sent, "a leaf node does not resume after a pause of its hub");
}

// Like nats.go, the client sends an object's metadata unless a chunk has been refused by then.
void upload_across_a_leader_change(TaskWorld& world) {
  world.api("STREAM.CREATE.S", R"({"name":"S","subjects":["$O.b.>"],"num_replicas":3})");
  wait_for_replicas(world, "S");
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection client(world.stage(), world.nodes()[(leader + 1) % 3], "upload", "chunk,metadata");
  const bool is_planned = one_in(world, 3);
  const std::int64_t chunks = 25 + draw(world, 200);
  std::int64_t stored = 0;
  bool has_failed = false;
  bool has_metadata = false;
  const auto on_answer = [&](const Frame& frame) {
    const bool is_stored = number_in(frame.payload(), "seq") != 0;
    has_failed = has_failed || !is_stored;
    has_metadata = has_metadata || (is_stored && frame.subject == "metadata");
    stored += is_stored ? 1 : 0;
  };
  for (std::int64_t sent = 0; sent <= chunks && !has_failed; ++sent) {
    client.publish(sent < chunks ? "$O.b.C.id" : "$O.b.M.name",
                   sent < chunks ? "chunk" : "metadata", "x");
    client.flush();
    if (sent == 20 && is_planned) {
      world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", {});
    } else if (sent == 20) {
      world.inject({FaultKind::crash, {leader}, {}, 3'000'000, 0});
    }
    world.wait(milliseconds(1));
    client.read(on_answer);
  }
  world.wait(seconds(5));
  client.read(on_answer);
  client.close();
  require(stored == chunks + 1 || !(has_metadata || is_planned), "an object lacks chunks");
}

// The chunks, the metadata and the client's cleanup each reach another leader.
void overwrite_across_a_leader_change(TaskWorld& world) {
  world.api("STREAM.CREATE.OBJ_b",
            R"({"name":"OBJ_b","subjects":["$O.b.>"],"num_replicas":3,"max_msg_size":200,)"
            R"("allow_rollup_hdrs":true})");
  wait_for_replicas(world, "OBJ_b");
  LoadConnection client(world.stage(), world.nodes()[0], "upload", "answer");
  const bool fits = one_in(world, 2);
  for (const std::string version : {"old", "new"}) {
    client.publish("$O.b.C." + version, "answer", "x");
    client.publish("$O.b.C." + version, "answer",
                   std::string(fits || version == "old" ? 100 : 300, 'x'));
    client.flush();
    world.wait(milliseconds(draw(world, 50)));
    world.api("STREAM.LEADER.STEPDOWN.OBJ_b");
    client.publish_with_headers("$O.b.M.name", "answer", "Nats-Rollup: sub\r\n",
                                R"({"chunks":2,"nuid":")" + version + "\"}");
    client.flush();
    world.wait(seconds(2));
    world.api("STREAM.LEADER.STEPDOWN.OBJ_b");
    world.ask("$JS.API.STREAM.PURGE.OBJ_b", R"({"filter":"$O.b.C.)" + version + "\"}");
    world.wait(seconds(2));
  }
  client.close();
  const std::string stored = world.api("STREAM.MSG.GET.OBJ_b", R"({"last_by_subj":"$O.b.M.name"})");
  require(number_in(stored, "seq") == (fits ? 6 : 3), "the wrong object is stored: " + stored);
  require(number_in(world.api("STREAM.INFO.OBJ_b"), "messages") == (fits ? 5 : 3),
          "the cleanup of an upload removes the wrong chunks");
}

// The signal to stop arrives with the backlog.
void stop_after_a_pause(TaskWorld& world) {
  world.create_stream("S");
  LoadConnection sensor(world.stage(), world.nodes()[2], "sensor", "unused");
  sensor.allow_disconnect();
  world.wait(milliseconds(500));
  const std::int64_t pause_us = 1'300'000 + draw(world, 6'000'000);
  world.inject({FaultKind::freeze, {2}, {}, pause_us, 0});
  sensor.publish("S.a", {}, "reading");
  sensor.flush();
  world.wait(microseconds(pause_us + 100));
  world.inject({one_in(world, 2) ? FaultKind::stop : FaultKind::lame_duck, {2}, {}, 300'000, 0});
  world.wait(seconds(10));
  sensor.close();
  require(number_in(world.api("STREAM.INFO.S"), "messages") == 1, "a stop loses the backlog");
}

// A worker waits at the leader, which hears of its successor only when that replaces its entries.
void pull_at_a_deposed_leader(TaskWorld& world) {
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","filter_subject":"S.job"}})");
  const std::uint32_t old = world.leader_of("S");
  LoadConnection worker(world.stage(), world.nodes()[old], "worker", "worker");
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker", "1");
  worker.flush();
  world.wait(milliseconds(500));
  world.inject({FaultKind::one_way, {old}, {}, 1'400'000, 0});
  worker.publish("S.other", {}, "never committed");
  worker.flush();
  world.wait(milliseconds(20));
  world.inject({FaultKind::freeze, {old}, {}, 1'300'000 + draw(world, 1'000'000), 0});
  world.wait(seconds(6));
  store_messages(world, "S.job", 1);
  world.wait(seconds(1));
  bool has_job = false;
  worker.read([&has_job](const Frame& frame) { has_job = frame.subject == "S.job"; });
  require(has_job, "a deposed leader drops the pull request of its own client");
  worker.close();
}

// A route that falls behind slows the publishers of every shard, and loses nothing (ADR 28).
void flood_a_paused_server(TaskWorld& world) {
  constexpr std::uint64_t messages = 400;
  LoadConnection reader(world.stage(), world.nodes()[1], "reader", "flood");
  std::deque<LoadConnection> publishers;  // one on each shard
  while (publishers.size() < world.nodes()[0].shards()) {
    publishers.emplace_back(world.stage(), world.nodes()[0], "flood", "unused").allow_disconnect();
  }
  LoadConnection& publisher = publishers[world.random().below(publishers.size())];
  world.wait(milliseconds(500));
  world.inject({FaultKind::slow, {0, 1}, {}, 10'000'000, 5'000});
  world.inject({FaultKind::freeze, {1}, {}, 1'000'000 + draw(world, 2'600'000), 0});
  const std::string payload(50'000, 'x');
  bool stops = one_in(world, 2);
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
  for (const Instant end = world.now() + seconds(10); received < messages && world.now() < end;) {
    for (; sent < messages && publisher.has_capacity(); ++sent) {
      publisher.publish("flood", {}, payload);
    }
    publisher.flush();
    world.wait(milliseconds(1));
    reader.read([&received](const Frame& /*frame*/) { ++received; });
    if (sent == messages && publisher.is_drained() && std::exchange(stops, false)) {
      world.inject({FaultKind::stop, {0}, {}, 300'000, 0});
    }
  }
  require(received == messages, "a route has delivered only " + number_text(received));
  reader.close();
  std::ranges::for_each(publishers, &LoadConnection::close);
}

void configure_a_flood(Scenario& scenario) {
  scenario.knobs.peer_write_deadline_ms = 10'000;  // the default
  scenario.nodes[0].shards = scenario.seed % 3 == 0 ? 1 : 2;
  scenario.configure_node = [](std::uint32_t node, Options& options) {
    if (node == 0) {
      options.limits.max_pending = 8 << 20;  // less than the flood
    }
  };
}

}  // namespace

std::vector<Task> outage_tasks() {
  std::vector<Task> tasks = {
      {.name = "outages/step_down", .play = time_a_step_down, .nodes = {3}},
      {.name = "outages/kill", .play = time_a_kill, .nodes = {3}},
      {.name = "outages/silence", .play = time_a_silence, .nodes = {3}},
      {.name = "outages/switch", .play = restart_the_switch, .nodes = {3, 3, 4}},
      {.name = "outages/busy", .play = pause_a_server, .nodes = {3, 3, 4}},
      {.name = "outages/link", .play = cut_one_link, .nodes = {3, 3, 5}},
      {.name = "outages/deleted", .play = return_with_a_deleted_stream, .nodes = {3}},
      {.name = "outages/created", .play = return_to_new_streams, .nodes = {3}},
      {.name = "outages/pull", .play = pull_through_lost_routes, .nodes = {3}},
      {.name = "outages/ephemeral", .play = subscribe_through_lost_routes, .nodes = {3}},
      {.name = "outages/unread", .play = publish_into_a_pause, .nodes = {3}},
      {.name = "outages/hub", .play = pause_the_hub_of_a_leaf, .nodes = {4}},
      {.name = "outages/object", .play = upload_across_a_leader_change, .nodes = {3}},
      {.name = "outages/overwrite", .play = overwrite_across_a_leader_change, .nodes = {3}},
      {.name = "outages/late_stop", .play = stop_after_a_pause, .nodes = {3}},
      {.name = "outages/own_pull", .play = pull_at_a_deposed_leader, .nodes = {3}},
      {.name = "outages/store", .play = remove_through_a_failed_store, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = make_last_of_four_a_leaf;
  }
  tasks.push_back({.name = "outages/flood",
                   .play = flood_a_paused_server,
                   .nodes = {3},
                   .memory_mib = 256,
                   .has_random_faults = false,
                   .configure = configure_a_flood});
  return tasks;
}

}  // namespace rubus::sim
