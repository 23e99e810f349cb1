// Slow disks: the flushes and waits of synchronous publishers, and removals that outrun commits.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::int64_t disk_us = 8'000;  // each operation takes from half to one and a half of it
constexpr Duration poll_interval = microseconds(100);

struct Publishing {
  std::uint64_t flushes = 0;  // on all nodes
  Duration longest_wait;      // for the next acknowledgement
};

std::uint64_t count_flushes(TaskWorld& world) {
  std::uint64_t flushes = 0;
  for (Node& node : world.nodes()) {
    flushes += node.disk(0).synced_writes();
  }
  return flushes;
}

// Each client sends its next message when it has an acknowledgement, but no two at the same time.
Publishing publish_synchronously(TaskWorld& world, std::size_t clients, std::size_t count) {
  const std::uint64_t flushes_before = count_flushes(world);
  Publishing result;
  Instant acked_at = world.now();
  for (std::size_t sent = 0, acked = 0; acked < count;) {
    if (sent < count && sent - acked < clients) {
      world.send({"S.x", "ack", "", std::string(128, 'x')});
      ++sent;
    }
    world.wait(poll_interval);
    result.longest_wait = std::max(result.longest_wait, world.now() - acked_at);
    require(result.longest_wait < seconds(5), "publishing has stopped");
    for (const Frame& ack : world.take_received()) {
      require(number_in(ack.payload(), "seq") != 0, "a message was refused");
      acked_at = world.now();
      ++acked;
    }
  }
  result.flushes = count_flushes(world) - flushes_before;
  return result;
}

void warm_up(TaskWorld& world, std::size_t clients) {
  world.create_stream("S");
  world.subscribe("ack");
  world.wait(seconds(1));
  publish_synchronously(world, clients, 20 * clients);
}

// Without pacing, the clients form two groups and cause 150 flushes on each replica.
void four_clients(TaskWorld& world) {
  warm_up(world, 4);
  const std::uint64_t flushes = publish_synchronously(world, 4, 300).flushes;
  const std::uint64_t quorum = world.nodes().size() / 2 + 1;
  require(flushes <= quorum * 90, "300 messages caused " + number_text(flushes) + " flushes");
  const std::string info = world.api("STREAM.INFO.S");
  require(!mentions(info, R"("current":false)"),
          "a replica that flushes lazily is reported as outdated: " + info);
}

void lone_publisher(TaskWorld& world) {
  warm_up(world, 4);
  publish_synchronously(world, 1, 2);
  Node& leader = world.nodes()[world.leader_of("S")];
  publish_synchronously(world, 1, 1);
  int delayed = 0;
  for (int message = 0; message < 50; ++message) {
    world.send({"S.x", "ack", "", "alone"});
    world.wait(microseconds(disk_us / 8));  // time to reach the leader
    delayed += leader.disk(0).is_idle() ? 1 : 0;
    while (world.take_received().empty()) {
      world.wait(poll_interval);
    }
  }
  require(delayed == 0, "a lone publisher waited for others");
}

// The replica that flushes lazily takes over long before its own timer would flush.
void stalled_disk(TaskWorld& world) {
  warm_up(world, 4);
  for (Node& node : world.nodes()) {
    node.slow_disks(seconds(1), world.now() + seconds(1));
    const Duration waited = publish_synchronously(world, 4, 40).longest_wait;
    require(waited < milliseconds(120), "one stalled disk delays acknowledgements");
    world.wait(seconds(2));
    publish_synchronously(world, 4, 40);
  }
}

// Every disk needs longer for a vote than an election timeout lasts.
void elect_on_slow_disks(TaskWorld& world) {
  world.create_stream("S");
  store_messages(world, "S.x", 1);
  const Duration write_time = milliseconds(700 + draw(world, 600));
  for (Node& node : world.nodes()) {
    node.slow_disks(write_time, world.now() + seconds(60));
  }
  const std::uint32_t old = world.leader_of("S");
  const auto term = [&] {
    return number_in(world.monitor(world.nodes()[(old + 1) % 3], "/raftz?acc=$G"), "term");
  };
  const std::uint64_t old_term = term();
  if (one_in(world, 2)) {
    world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", "");
  } else {
    world.inject({FaultKind::crash, {old}, {}, 50'000'000, 0});
  }
  world.wait(seconds(1));
  world.subscribe("ack");
  world.eventually(seconds(60), "no leader is elected", [&] {
    world.send({"S.x", "ack", "", "x"});
    world.wait(milliseconds(500));
    return std::ranges::any_of(world.take_received(), [](const Frame& ack) {
      return number_in(ack.payload(), "seq") != 0;
    });
  });
  const std::uint64_t terms = term() - old_term;
  require(terms >= 1 && terms <= 3, "an election takes " + number_text(terms) + " terms");
  world.end_faults();
}

// NFS shows a quota neither in the free space nor at a write, but at the next fsync.
void reach_a_hidden_quota(TaskWorld& world) {
  world.create_stream("S");
  store_messages(world, "S.x", 1);
  world.wait(seconds(5));  // for the reserve
  for (Node& node : world.nodes()) {
    node.disk(0).set_quota(3'000'000);
  }
  world.eventually(seconds(120), "a full volume refuses nothing", [&] {
    return world.publish(std::vector<Publish>(20, {"S.x", 5000})).refused > 0;
  });
  world.api("STREAM.PURGE.S");
  store_messages(world, "S.x", 10);
}

// The consumer reads much faster than the other servers' disks write.
void deliver_into_a_slow_stream(TaskWorld& world) {
  constexpr std::uint64_t count = 12'000;
  world.create_stream("A");
  world.create_stream("V");
  const std::uint32_t reader = world.leader_of("A");
  move_leader(world, "V", (reader + (one_in(world, 3) ? 1 : 0)) % 3);
  publish_many(world, long_subjects("A", 1, 10), count, 2000);
  for (Node& node : world.nodes()) {
    if (node.number() != reader) {
      node.slow_disks(milliseconds(100), world.now() + seconds(10));
    }
  }
  add_consumer(world, "C", R"("ack_policy":"none","deliver_subject":"V.copy")");
  if (one_in(world, 2)) {
    world.wait(milliseconds(draw(world, 500)));
    world.api("STREAM.LEADER.STEPDOWN.V");
  }
  world.eventually(seconds(90), "a stream drops what a consumer delivers to it",
                   [&] { return number_in(world.api("STREAM.INFO.V"), "messages") == count; });
}

void lifetime_ends_before_commit(TaskWorld& world) {
  const bool has_markers = one_in(world, 2);
  world.create_stream("S", std::string(R"(,"max_age":1000000000)") +
                               (has_markers ? R"(,"subject_delete_marker_ttl":1500000000)" : ""));
  world.subscribe("watch");
  world.api("CONSUMER.CREATE.S.W",
            R"({"stream_name":"S","config":{"deliver_subject":"watch","ack_policy":"none"}})");
  constexpr std::uint64_t readings = 60;
  for (std::uint64_t key = 0; key < readings; ++key) {
    world.send({"S." + number_text(key), "", "", "reading"});
    world.wait(milliseconds(50));
    if (key == 20) {
      world.wait(milliseconds(100));
      world.nodes()[0].slow_disks(seconds(3), world.now() + seconds(1));
    }
  }
  world.wait(seconds(10));
  const std::uint64_t received = world.take_received().size();
  require(received == readings * (has_markers ? 2 : 1),
          "a waiting consumer gets only " + number_text(received) + " readings and markers");
  require(number_in(world.api("STREAM.INFO.S"), "messages") == 0, "messages do not expire");
}

// Each purge removes the oldest message before the previous purge has committed.
void copy_behind_steady_purges(TaskWorld& world) {
  world.create_stream("S");
  for (int count = 0; count < 600; ++count) {
    world.send({"S.x", "", "", "reading"});
    world.send({"$JS.API.STREAM.PURGE.S", "purged", "", R"({"keep":50})"});
    if (count == 100) {
      world.send(
          {"$JS.API.STREAM.CREATE.C", "created", "", R"({"name":"C","sources":[{"name":"S"}]})"});
    }
    world.wait(milliseconds(4));
  }
  world.wait(seconds(1));
  const std::uint64_t copied = number_in(world.api("STREAM.INFO.C"), "messages");
  require(copied >= 300, "a source copies " + number_text(copied) + " of 550 messages");
}

// A download finds the old version of an object while the new one waits for its flush. The writer
// then purges the old chunks before the creation of the reader's consumer has been flushed.
void download_a_replaced_object(TaskWorld& world) {
  constexpr std::uint64_t chunks = 4;
  world.create_stream("S");
  store_messages(world, "S.old", chunks);
  world.subscribe("download");
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(200), world.now() + seconds(10));
  }
  world.send({"$JS.API.CONSUMER.CREATE.S", "created", "",
              R"({"stream_name":"S","config":{"deliver_subject":"download","ack_policy":"none",)"
              R"("filter_subject":"S.old","num_replicas":1,"mem_storage":true}})"});
  world.wait(milliseconds(150));
  world.api("STREAM.PURGE.S", R"({"filter":"S.old"})");
  const std::vector<Frame> received = world.take_received();
  require(received.size() == chunks,
          "a download gets " + number_text(received.size()) + " chunks before their purge commits");
}

void pull_after_async_writes(TaskWorld& world) {
  world.create_stream("S", R"(,"persist_mode":"async","max_msgs_per_subject":1)");
  world.send({"S.x", "", "", "replaced"});
  world.api("CONSUMER.CREATE.S.W", R"({"stream_name":"S","config":{"ack_policy":"none"}})");
  world.subscribe("watch");
  world.send({"S.x", "", "", "latest"});
  world.send({"$JS.API.CONSUMER.MSG.NEXT.S.W", "watch", "", R"({"batch":1,"no_wait":true})"});
  world.wait(seconds(1));
  const std::vector<Frame> received = world.take_received();
  require(received.size() == 1 && received[0].payload() == "latest",
          "a pull does not see an acknowledged write");
}

// One no_wait pull lists the last values while the sensors keep reporting.
void list_busy_sensors(TaskWorld& world) {
  constexpr std::uint64_t sensors = 5;
  const bool rolls_up = one_in(world, 2);
  world.create_stream("A",
                      rolls_up ? R"(,"allow_rollup_hdrs":true)" : R"(,"max_msgs_per_subject":1)");
  const auto report = [&](std::uint64_t sensor) {
    world.send({"A." + number_text(sensor), "",
                rolls_up ? "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n" : "", "reading"});
  };
  const auto report_for = [&](Duration time) {
    for (const Instant end = world.now() + time; world.now() < end;) {
      report(world.random().below(sensors));
      world.wait(microseconds(draw(world, disk_us)));
    }
  };
  for (std::uint64_t sensor = 0; sensor < sensors; ++sensor) {
    report(sensor);
  }
  world.subscribe("list");
  for (int round = 0; round < 10; ++round) {
    const std::string name = "C" + number_text(round);
    const std::string policy = one_in(world, 4) ? "all" : "last_per_subject";
    add_consumer(
        world, name,
        R"("ack_policy":"explicit","filter_subject":"A.*","deliver_policy":")" + policy + '"');
    report_for(microseconds(1 + draw(world, 2 * disk_us)));
    world.send(
        {"$JS.API.CONSUMER.MSG.NEXT.A." + name, "list", "", R"({"batch":99,"no_wait":true})"});
    report_for(milliseconds(200));
    std::set<std::string> subjects;
    for (const Frame& frame : world.take_received()) {
      subjects.insert(frame.subject);
    }
    require(subjects.erase("list") == 1, "a no_wait pull does not end");
    require(subjects.size() == sensors, "a listing omits a sensor");
  }
}

// More values are displaced than the worker may hold, so the consumer keeps skipping some.
void pull_beside_hot_keys(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  add_consumer(world, "C", R"("ack_policy":"explicit","max_ack_pending":2)");
  world.subscribe("list");
  bool has_ended = false;
  for (std::uint64_t tick = 0; tick < 2000 && !has_ended; ++tick) {
    world.send({"A." + number_text(tick % 13), "", "", "reading"});
    if (tick == 100) {
      world.send({"$JS.API.CONSUMER.MSG.NEXT.A.C", "list", "", R"({"batch":9999,"no_wait":true})"});
    }
    world.wait(microseconds(disk_us / 20));
    for (const Frame& frame : world.take_received()) {
      has_ended = frame.reply.empty();
      if (!has_ended) {
        world.send({frame.reply, "", "", "+ACK"});
      }
    }
  }
  require(has_ended, "a no_wait pull does not end");
}

void poll_faster_than_flushes(TaskWorld& world) {
  world.create_stream("S", R"(,"persist_mode":"async","max_msgs_per_subject":1)");
  world.api("CONSUMER.CREATE.S.W", R"({"stream_name":"S","config":{"ack_policy":"none"}})");
  world.subscribe("watch");
  world.nodes()[0].slow_disks(milliseconds(150 + draw(world, 100)), world.now() + seconds(10));
  for (int count = 0; count < 1000; ++count) {
    world.send({"S.x", "", "", "reading"});
    if (count % 10 == 0) {
      world.send({"$JS.API.CONSUMER.MSG.NEXT.S.W", "watch", "", R"({"expires":95000000})"});
    }
    world.wait(milliseconds(10));
  }
  const auto values = std::ranges::count(world.take_received(), "reading", &Frame::payload);
  require(values >= 10, "a polling worker gets " + std::to_string(values) + " values in 10 s");
}

// A copy that is behind makes the leader list more deletions than it can hold.
void copy_behind_many_deletions(TaskWorld& world) {
  constexpr std::uint64_t purged = 24'000;
  constexpr std::uint64_t jobs = 200;
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.AWAY",
            R"({"stream_name":"S","config":{"durable_name":"AWAY","sourcing":true,)"
            R"("ack_policy":"none","deliver_subject":"away"}})");
  for (std::uint64_t count = 0; count < purged + jobs; ++count) {
    world.send({"S.old", "", "", "job"});
    world.wait(microseconds(50));
  }
  world.api("STREAM.CREATE.C", R"({"name":"C","sources":[{"name":"S","filter_subject":"S.new"}]})");
  world.wait(seconds(2));
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(150), world.now() + seconds(1));
  }
  for (std::uint64_t end = 1000; end <= purged; end += 1000) {
    world.send({"$JS.API.STREAM.PURGE.S", "purged", "", R"({"seq":)" + number_text(end) + "}"});
  }
  for (std::uint64_t job = 0; job < jobs * 5; ++job) {
    world.send({"S.new", "", "", "reading"});
    world.send({"S.old", "", "", "job"});
    world.send({"$JS.API.STREAM.MSG.DELETE.S", "deleted", "",
                R"({"no_erase":true,"seq":)" + number_text(purged + jobs + 2 * job + 2) + "}"});
    if (job == jobs * 4) {
      world.subscribe("info");
      world.send({"$JS.API.STREAM.INFO.C", "info", "", ""});
    }
    world.wait(milliseconds(4));
  }
  const std::vector<Frame> info = world.take_received();
  const std::uint64_t copied = info.empty() ? 0 : number_in(info[0].payload(), "messages");
  require(copied >= jobs * 3, "a source copies " + number_text(copied) + " of 800 messages");
}

// The marker that removes an expired value commits well after the first pull.
void markers_after_a_restart(TaskWorld& world) {
  constexpr std::uint64_t keys = 20;
  world.create_stream("S", R"(,"max_age":5000000000,"subject_delete_marker_ttl":5000000000)");
  world.api("CONSUMER.CREATE.S.W",
            R"({"stream_name":"S","config":{"durable_name":"W","deliver_subject":"watch"}})");
  for (std::uint64_t key = 0; key < keys; ++key) {
    world.request("S." + number_text(key), "command");
  }
  for (Node& node : world.nodes()) {
    node.end(false);
  }
  world.wait(seconds(6));
  world.subscribe("watch");
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(100), world.now() + seconds(30));
    node.start();
  }
  std::uint64_t markers = 0;
  world.eventually(seconds(30), "a consumer misses delete markers", [&] {
    for (const Frame& frame : world.take_received()) {
      require(frame.payload().empty(), "a consumer gets an expired message");
      ++markers;
    }
    return markers >= keys;
  });
}

// A follower pauses its own publisher, so that the leader need not pause their whole route.
void flood_through_a_follower(TaskWorld& world) {
  world.create_stream("S");
  const std::uint32_t leader = world.leader_of("S");
  Node& follower = world.nodes()[(leader + 1) % 3];
  LoadConnection reader(world.stage(), world.nodes()[leader], "reader", "notice");
  LoadConnection flood(world.stage(), follower, "flood", "unused");
  LoadConnection bystander(world.stage(), follower, "bystander", "unused");
  world.wait(milliseconds(500));
  world.inject({FaultKind::hang, {0, 1, 2}, {}, 1'500'000, 0});
  const std::string payload(10'000, 'x');
  for (const Instant end = world.now() + seconds(1); world.now() < end;) {
    while (flood.has_capacity()) {
      flood.publish("S.a", {}, payload);
    }
    flood.flush();
    world.wait(milliseconds(1));
  }
  bystander.publish("notice", {}, {});
  bystander.flush();
  world.wait(milliseconds(50));
  bool has_arrived = false;
  reader.read([&has_arrived](const Frame& /*frame*/) { has_arrived = true; });
  require(has_arrived, "a flood into a slow stream blocks the route of other clients");
  for (LoadConnection* const each : {&reader, &flood, &bystander}) {
    each->close();
  }
  world.wait(seconds(3));
}

}  // namespace

std::vector<Task> flush_tasks() {
  std::vector<Task> tasks = {
      {.name = "flushes/four_clients", .play = four_clients, .nodes = {3}},
      {.name = "flushes/lone_publisher", .play = lone_publisher, .nodes = {3}},
      {.name = "flushes/stalled_disk", .play = stalled_disk, .nodes = {3}},
      {.name = "flushes/slow_votes", .play = elect_on_slow_disks, .nodes = {3}},
      {.name = "flushes/short_lifetime", .play = lifetime_ends_before_commit, .nodes = {1}},
      {.name = "flushes/steady_purges", .play = copy_behind_steady_purges, .nodes = {1, 3}},
      {.name = "flushes/replaced_object", .play = download_a_replaced_object, .nodes = {1, 3}},
      {.name = "flushes/async_pull", .play = pull_after_async_writes, .nodes = {1}},
      {.name = "flushes/busy_sensors", .play = list_busy_sensors, .nodes = {1, 3}},
      {.name = "flushes/hot_keys", .play = pull_beside_hot_keys, .nodes = {1, 3}},
      {.name = "flushes/polling", .play = poll_faster_than_flushes, .nodes = {1}},
      {.name = "flushes/many_deletions", .play = copy_behind_many_deletions, .nodes = {1, 3}},
      {.name = "flushes/markers", .play = markers_after_a_restart, .nodes = {1, 3}},
  };
  for (Task& task : tasks) {
    task.store_mib = 1024;
    task.memory_mib = 256;
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) {
      scenario.knobs.disk_us = disk_us;
      scenario.knobs.append_only = 0;
    };
  }
  tasks.push_back({.name = "flushes/hidden_quota",
                   .play = reach_a_hidden_quota,
                   .nodes = {1, 3},
                   .store_mib = 16,
                   .has_random_faults = false,
                   .configure = [](Scenario& scenario) { scenario.knobs.append_only = 1; }});
  tasks.push_back({.name = "flushes/into_a_stream",
                   .play = deliver_into_a_slow_stream,
                   .nodes = {3},
                   .store_mib = 128,
                   .has_random_faults = false});
  tasks.push_back({.name = "flushes/shared_route",
                   .play = flood_through_a_follower,
                   .nodes = {3},
                   .store_mib = 128,
                   .memory_mib = 64,
                   .has_random_faults = false});
  return tasks;
}

}  // namespace rubus::sim
