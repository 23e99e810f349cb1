// The largest user of memory is refused first, and small ones go on (ADR 137). A client that uses
// up every step's work allowance starves no other (ADR 130), and none fills a route (ADR 28).
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// Long enough for a census, and for each server's report to reach the others.
constexpr Duration counting_time = seconds(2);

void fill_with_keys(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  fill_until_refused(world, long_subjects("A", UINT64_MAX, 2000));
  world.wait(counting_time);
}

// Everything here needs new memory.
void require_small_users_go_on(TaskWorld& world) {
  world.create_stream("SMALL");
  for (std::uint64_t sensor = 0; sensor < 30; ++sensor) {
    const PublishCounts counts = world.publish({{"SMALL." + number_text(sensor), 8}});
    require(counts.stored == 1, "a small stream gets no new subject: " + counts.failure);
  }
  MqttDevice lamp(world, {.id = "lamp", .filter = "lamp/set"});
  MqttDevice hub(world, {.id = "hub", .is_persistent = false});
  lamp.subscribe();
  hub.report("lamp/set", 1, 1);
  lamp.listen_until_silence();
  require(lamp.values["lamp/set"] == 1, "a live device does not get its command");
  require_within_budget(world);
}

void require_named(TaskWorld& world, const std::string& user) {
  for (Node& node : world.nodes()) {
    const std::string health = world.monitor(node, "/healthz");
    require(mentions(health, R"("status":"ok")") && mentions(health, user),
            std::string("/healthz does not warn of ").append(user).append(": ").append(health));
  }
}

void run_beside_a_full_bucket(TaskWorld& world) {
  fill_with_keys(world);
  require_small_users_go_on(world);
  require_named(world, R"(cannot grow: stream '$G \u003e A')");
}

// The bucket only makes the shortage come after fewer sessions.
void run_beside_abandoned_sessions(TaskWorld& world) {
  constexpr std::uint64_t sessions = 250;
  constexpr std::uint64_t notices = 100;
  fill_with_keys(world);
  for (std::uint64_t number = 0; number < sessions; ++number) {
    MqttDevice device(world, {.id = number_text(number), .filter = "notice", .filter_qos = 1});
    device.subscribe();
    device.disconnect();
  }
  MqttDevice sender(world, {.id = "sender", .is_persistent = false});
  for (std::uint64_t number = 1; number <= notices; ++number) {
    sender.report("notice", number, 1);
  }
  require(sender.acknowledged.size() == notices, "abandoned sessions block their topic");
  world.wait(counting_time);
  require_small_users_go_on(world);
  require_named(world, "mqtt_queues");

  MqttDevice returned(world, {.id = "0", .filter = "notice", .filter_qos = 1});
  returned.listen_until_silence();
  require(returned.delivered.size() < notices && returned.values["notice"] == notices,
          "an abandoned queue does not keep just its newest messages");
}

// Each page costs more than the allowance, and the next request arrives before the next step.
void run_beside_constant_monitoring(TaskWorld& world) {
  world.create_stream("A");
  store_messages(world, "A.x", 1);
  Node& leader = world.nodes()[world.leader_of("A")];
  world.subscribe("answers");
  for (const char* const subject : {"A.x", "$JS.API.STREAM.INFO.A", "$JS.API.DIRECT.GET.A.A.x"}) {
    world.send({subject, "answers", {}, {}});
    for (const Instant end = world.now() + milliseconds(200); world.take_received().empty();) {
      require(world.now() < end, std::string("monitoring requests starve ") + subject);
      world.monitor(leader, "/raftz?acc=$G");
    }
  }
}

// The leader reads nothing for a moment. Its route then carries one window of requests at most.
void run_beside_a_flood_of_requests(TaskWorld& world) {
  constexpr std::uint64_t requests = 12'000;
  world.create_stream("A");
  const std::uint32_t leader = world.leader_of("A");
  Node& follower = world.nodes()[(leader + 1) % 3];
  LoadConnection flood(world.stage(), follower, "flood", "answers");
  world.wait(milliseconds(500));
  world.inject({FaultKind::freeze, {leader}, {}, 400'000, 0});
  std::uint64_t sent = 0;
  std::uint64_t answered = 0;
  const auto exchange = [&] {
    for (; sent < requests && flood.has_capacity(); ++sent) {
      flood.publish("$JS.API.DIRECT.GET.A.A.x", "answers", {});
    }
    flood.flush();
    world.wait(milliseconds(1));
    flood.read([&answered](const Frame& /*frame*/) { ++answered; });
  };
  for (const Instant end = world.now() + milliseconds(350); world.now() < end;) {
    exchange();
  }
  const std::string busiest = world.monitor(follower, "/connz?sort=msgs_from&limit=1");
  require(number_in(busiest, "in_msgs") < requests / 2, "a flood of requests fills the route");
  for (const Instant end = world.now() + seconds(10); answered < requests;) {
    require(world.now() < end, "a paused client gets only " + number_text(answered) + " answers");
    exchange();
  }
  flood.close();
}

// The follower's client listens to the stream's subject, and every server to the API.
void run_beside_a_silent_follower(TaskWorld& world) {
  world.create_stream("A");
  const std::uint32_t leader = world.leader_of("A");
  const std::uint32_t silent = leader == 1 ? 2 : 1;
  LoadConnection listener(world.stage(), world.nodes()[silent], "listener", "A.>");
  listener.allow_disconnect();
  LoadConnection sender(world.stage(), world.nodes()[one_in(world, 2) ? leader : 0], "sender", "r");
  world.wait(milliseconds(500));
  world.inject({FaultKind::freeze, {silent}, {}, 5'000'000, 0});
  const char* const subject = one_in(world, 2) ? "A.x" : "$JS.API.STREAM.INFO.A";
  for (int round = 0; round < 50; ++round) {
    int unanswered = 0;
    for (; unanswered < 100; ++unanswered) {
      sender.publish(subject, "r", {});
    }
    for (const Instant end = world.now() + milliseconds(500); unanswered > 0;) {
      require(world.now() < end, std::string("a silent follower delays ") + subject);
      sender.flush();
      world.wait(microseconds(500));
      sender.read([&unanswered](const Frame& /*frame*/) { --unanswered; });
    }
  }
  sender.close();
  listener.close();
  world.wait(seconds(5));
}

// Each pause is a log entry, and the disk is too slow for them.
void run_beside_a_flood_of_changes(TaskWorld& world) {
  world.create_stream("A");
  world.api("CONSUMER.CREATE.A.C", R"({"stream_name":"A","config":{"durable_name":"C"}})");
  world.subscribe("stored");
  LoadConnection flood(world.stage(), world.nodes()[0], "flood", "answers");
  bool is_refused = false;
  const auto send_changes = [&] {
    for (int count = 0; count < 300 && flood.has_capacity(); ++count) {
      flood.publish("$JS.API.CONSUMER.PAUSE.A.C", "answers", {});
    }
    flood.flush();
    world.wait(milliseconds(1));
    flood.read([&](const Frame& frame) { is_refused |= mentions(frame.payload(), "too many"); });
  };
  for (const Instant end = world.now() + seconds(1); !is_refused; send_changes()) {
    require(world.now() < end, "uncommitted changes have no limit");
  }
  world.send({"A.x", "stored", {}, {}});
  for (const Instant end = world.now() + seconds(2); world.take_received().empty();) {
    require(world.now() < end, "changes of a consumer starve a publish");
    send_changes();
  }
  flood.close();
}

// No disk finishes a write for a while, so none of the updates commits.
void update_on_hung_disks(TaskWorld& world) {
  constexpr std::uint64_t updates = 8500;
  world.api("STREAM.CREATE.A", R"({"name":"A"})");
  LoadConnection flood(world.stage(), world.nodes()[draw(world, 3)], "flood", "answers");
  world.wait(seconds(1));
  world.inject({FaultKind::hang, {0, 1, 2}, {}, 700'000, 0});
  std::uint64_t sent = 0;
  std::uint64_t answered = 0;
  std::uint64_t refused = 0;
  for (const Instant end = world.now() + seconds(10); answered < updates;) {
    require(world.now() < end, "only " + number_text(answered) + " updates get an answer");
    for (; sent < updates && flood.has_capacity(); ++sent) {
      flood.publish("$JS.API.STREAM.UPDATE.A", "answers",
                    R"({"name":"A","max_msgs":)" + number_text(sent + 1) + "}");
    }
    flood.flush();
    world.wait(microseconds(200));
    flood.read([&](const Frame& frame) {
      ++answered;
      refused += mentions(frame.payload(), "too many") ? 1 : 0;
    });
  }
  require(refused > 0, "uncommitted changes of streams have no limit");
  require(number_in(world.api("STREAM.INFO.A"), "max_msgs") == updates - refused,
          "a refused update has an effect");
  flood.close();
}

// The pauses fill the stream's window, so the deletion waits behind the publish.
void ask_behind_a_waiting_change(TaskWorld& world) {
  world.create_stream("A");
  world.api("CONSUMER.CREATE.A.C", R"({"stream_name":"A","config":{"durable_name":"C"}})");
  world.subscribe("info");
  for (int count = 0; count < 5000; ++count) {
    world.send({"$JS.API.CONSUMER.PAUSE.A.C", "nobody", {}, {}});
  }
  world.wait(milliseconds(draw(world, 200)));
  world.send({"A.x", {}, {}, {}});
  world.send({"$JS.API.CONSUMER.DELETE.A.C", "nobody", {}, {}});
  world.send({"$JS.API.CONSUMER.INFO.A.C", "info", {}, {}});
  world.wait(seconds(3));
  const std::vector<Frame> answers = world.take_received();
  require(answers.size() == 1 && mentions(answers.front().payload(), "consumer not found"),
          "a request passes an earlier deletion of its consumer");
}

// The client's next pull request would be behind its publishes, which wait for a slow disk.
void poll_while_paused(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("B");
  world.api("CONSUMER.CREATE.B.C",
            R"({"stream_name":"B","config":{"name":"C","inactive_threshold":3000000000}})");
  LoadConnection client(world.stage(), world.nodes()[world.random().below(world.nodes().size())],
                        "client", "answers");
  client.publish("$JS.API.CONSUMER.MSG.NEXT.B.C", "answers", R"({"no_wait":true})");
  const std::string payload(20'000, 'x');
  for (const Instant end = world.now() + seconds(6); world.now() < end;) {
    while (client.has_capacity()) {
      client.publish("A.x", {}, payload);
    }
    client.flush();
    world.wait(milliseconds(5));
  }
  require(number_in(world.api("CONSUMER.NAMES.B"), "total") == 1,
          "a consumer is deleted as inactive while its client is paused");
  client.close();
}

// A mirror that catches up could spend the allowance of every step.
void ask_beside_a_busy_mirror(TaskWorld& world) {
  constexpr std::uint64_t messages = 2000;
  world.api("STREAM.CREATE.A", R"({"name":"A","storage":"memory"})");
  for (std::uint64_t count = 0; count < messages; ++count) {
    world.send({"A", {}, {}, {}});
  }
  world.subscribe("info");
  world.api("STREAM.CREATE.M", R"({"name":"M","storage":"memory","mirror":{"name":"A"}})");
  for (const Instant end = world.now() + seconds(5);
       number_in(world.api("STREAM.INFO.M"), "messages") == 0;) {
    require(world.now() < end, "a mirror does not start");
  }
  for (int count = 0; count < 10; ++count) {
    world.send({"$JS.API.STREAM.INFO.M", "info", {}, {}});
  }
  world.wait(seconds(1));
  const std::vector<Frame> answers = world.take_received();
  require(answers.size() == 10, "a queued request gets no answer");
  const auto copied = [](const Frame& answer) { return number_in(answer.payload(), "messages"); };
  require(copied(answers.back()) < copied(answers.front()) + 100, "a mirror starves requests");
}

// So could the queue of requests.
void run_beside_a_busy_client(TaskWorld& world) {
  world.create_stream("B");
  world.api("STREAM.CREATE.M",
            R"({"name":"M","mirror":{"name":"B"},"republish":{"src":">","dest":"seen.>"}})");
  store_messages(world, "B.first", 300);
  world.wait(seconds(1));
  world.subscribe("seen.>");
  world.subscribe("chunk");
  LoadConnection flood(world.stage(), world.nodes()[0], "flood", "unused");
  const auto wait_under_load = [&](const std::string& what, std::string_view answer) {
    for (const Instant end = world.now() + milliseconds(500);; world.wait(milliseconds(1))) {
      for (const Frame& frame : world.take_received()) {
        if (frame.subject == answer) {
          return;
        }
      }
      require(world.now() < end, what + " waits for a flood of requests");
      for (int count = 0; count < 100 && flood.has_capacity(); ++count) {
        flood.publish("$JS.API.STREAM.INFO.M", "nobody", {});
      }
      flood.flush();
    }
  };
  for (int round = 0; round < 3; ++round) {
    world.send({"B.next", {}, {}, {}});
    wait_under_load("a mirror", "seen.B.next");
  }
  world.send({"$JS.API.STREAM.SNAPSHOT.B", "nobody", {}, R"({"deliver_subject":"chunk"})"});
  wait_under_load("a backup", "chunk");
  flood.close();
}

}  // namespace

std::vector<Task> fairness_tasks() {
  std::vector<Task> tasks = {
      {.name = "memory/fair_to_small_users", .play = run_beside_a_full_bucket},
      {.name = "memory/fair_to_live_devices", .play = run_beside_abandoned_sessions},
  };
  for (Task& task : tasks) {
    task.nodes = {1, 3};
    task.store_mib = 480;
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) { scenario.knobs.mqtt = 1; };
  }
  const auto add = [&tasks](Task settings, const Task& task) {
    settings.name = task.name;
    settings.play = task.play;
    settings.has_random_faults = false;
    tasks.push_back(std::move(settings));
  };
  const auto shorten_steps = [](Scenario& scenario) { scenario.knobs.work_per_step = 50; };
  const Task short_steps{.nodes = {1}, .configure = shorten_steps};
  const Task slow_disk{
      .nodes = {1, 3}, .store_mib = 480, .memory_mib = 64, .configure = [](Scenario& scenario) {
        scenario.knobs.disk_us = 20'000;
        scenario.knobs.work_per_step = 0;
      }};
  const Task cluster{.nodes = {3}, .memory_mib = 256};
  add({.nodes = {3}, .configure = shorten_steps},
      {.name = "operations/constant_monitoring", .play = run_beside_constant_monitoring});
  add(short_steps, {.name = "operations/busy_client", .play = run_beside_a_busy_client});
  add(short_steps, {.name = "operations/busy_mirror", .play = ask_beside_a_busy_mirror});
  add(slow_disk, {.name = "operations/change_flood", .play = run_beside_a_flood_of_changes});
  add(slow_disk, {.name = "operations/change_order", .play = ask_behind_a_waiting_change});
  add(slow_disk, {.name = "operations/paused_poller", .play = poll_while_paused});
  add(cluster, {.name = "operations/silent_follower", .play = run_beside_a_silent_follower});
  add(cluster, {.name = "operations/request_flood", .play = run_beside_a_flood_of_requests});
  add(cluster, {.name = "operations/update_flood", .play = update_on_hung_disks});
  return tasks;
}

}  // namespace rubus::sim
