// Large removals that a new leader or a restart has to finish, while publishes go on. See ADR 132.
#include <algorithm>
#include <functional>
#include <string>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"

namespace rubus::sim {

namespace {

constexpr std::uint64_t kept_messages = 100;
constexpr std::uint64_t sensor_subjects = 4;
constexpr std::uint64_t slow_purge_messages = 20'000;

std::uint64_t messages_in(TaskWorld& world) {
  return number_in(world.api("STREAM.INFO.A"), "messages");
}

// Each leaves `kept_messages`, besides the later ones of A.late.
void order_removal(TaskWorld& world, std::uint64_t kind) {
  if (kind == 0) {
    world.ask("$JS.API.STREAM.PURGE.A",
              R"({"filter":"A.sensor.*","keep":)" + number_text(kept_messages) + "}");
  } else {
    world.ask("$JS.API.STREAM.UPDATE.A",
              R"({"name":"A","subjects":["A.>"],"allow_direct":true,"num_replicas":)" +
                  number_text(world.nodes().size()) + R"(,"max_msgs_per_subject":)" +
                  number_text(kept_messages / sensor_subjects) + "}");
  }
}

// Stream B causes checkpoints in the middle of the removal.
void interrupt_a_removal(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("B", R"(,"max_msgs":1)");
  add_consumer(world, "C", R"("ack_policy":"explicit","filter_subject":"A.sensor.>")");
  publish_many(
      world, [](std::uint64_t at) { return "A.sensor." + number_text(at % sensor_subjects); },
      40'000);
  const std::uint64_t before = messages_in(world);
  const std::uint32_t leader = world.leader_of("A");
  order_removal(world, world.stage().scenario.seed / 2 % 2);
  world.eventually(seconds(10), "the removal does not begin", [&] {
    world.ask("B.x", std::string(100'000, 'x'));
    return messages_in(world) < before;
  });
  world.ask("B.x", std::string(500'000, 'x'));
  world.wait(microseconds(draw(world, 10'000)));
  world.nodes()[leader].end(false);
  world.nodes()[leader].start_later(0);
  store_messages(world, "A.late", 1);
  world.end_faults();
  world.eventually(seconds(30), "the removal does not finish", [&] {
    return number_in(world.api("CONSUMER.INFO.A.C"), "num_pending") == kept_messages;
  });
  require(messages_in(world) > kept_messages, "the removal took a later message");
  if (world.nodes().size() > 1) {
    wait_for_replicas(world, "A");
  }
}

void store_readings(TaskWorld& world) {
  publish_many(
      world, [](std::uint64_t at) { return "A.sensor." + number_text(at % sensor_subjects); },
      slow_purge_messages);
}

void slow_down_disks(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(120), world.now() + seconds(8));
  }
}

// The disks are slow, so that the purge outlasts the wait of a leader transfer.
void begin_slow_purge(TaskWorld& world, std::uint64_t keep) {
  slow_down_disks(world);
  world.send({"$JS.API.STREAM.PURGE.A",
              "purged",
              {},
              R"({"filter":"A.sensor.*","keep":)" + number_text(keep) + "}"});
  world.wait(milliseconds(500));
}

std::string answer_of_purge(TaskWorld& world, const std::function<void()>& meanwhile) {
  world.create_stream("A");
  store_readings(world);
  world.subscribe("purged");
  begin_slow_purge(world, kept_messages);
  meanwhile();
  world.wait(seconds(10));
  const std::vector<Frame> answers = world.take_received();
  require(answers.size() == 1, "the purge gets " + number_text(answers.size()) + " answers");
  return std::string(answers.front().payload());
}

void step_down_in_a_purge(TaskWorld& world) {
  const std::string answer = answer_of_purge(world, [&world] {
    const std::uint32_t leader = world.leader_of("A");
    world.ask("$JS.API.STREAM.LEADER.STEPDOWN.A", {});
    world.eventually(seconds(5), "the leader stays",
                     [&] { return world.leader_of("A") != leader; });
    require(world.take_received().empty(), "the purge has ended before the leader change");
  });
  require(number_in(answer, "purged") == slow_purge_messages - kept_messages,
          "the purge is answered: " + answer);
}

void delete_in_a_purge(TaskWorld& world) {
  const std::string answer = answer_of_purge(world, [&world] { world.api("STREAM.DELETE.A"); });
  require(mentions(answer, "stream not found"), "the purge is answered: " + answer);
}

// The first purge leaves fewer messages than the second keeps.
void keep_behind_a_purge(TaskWorld& world) {
  const std::string answer = answer_of_purge(world, [&world] {
    world.ask("$JS.API.STREAM.PURGE.A",
              R"({"keep":)" + number_text(messages_in(world) - 1000) + "}");
  });
  require(number_in(answer, "purged") == slow_purge_messages - kept_messages,
          "the purge is answered: " + answer);
}

std::string with_headers(const std::string& lines) { return "NATS/1.0\r\n" + lines + "\r\n\r\n"; }

// Schedules fall due and a key expires before the purge reaches them.
void purge_timed_messages(TaskWorld& world) {
  world.create_stream("A", R"(,"allow_msg_schedules":true,"subject_delete_marker_ttl":60000000000,)"
                           R"("republish":{"src":"A.sample","dest":"sample"})");
  store_readings(world);
  world.send({"A.sensor.key", {}, with_headers("Nats-TTL: 60s"), "value"});
  world.wait(seconds(59));
  const auto schedule = [&world](const std::string& subject, const std::string& target) {
    world.send({subject,
                {},
                with_headers("Nats-Schedule: @every 1s\r\nNats-Schedule-Target: " + target),
                "job"});
  };
  schedule("A.sensor.job", "A.sensor.run");
  schedule("A.sampler", "A.sample\r\nNats-Schedule-Source: A.sensor.last");
  world.send({"A.sensor.last", {}, {}, "purged"});
  schedule("A.sensor.cancelled", "A.sensor.run");
  world.subscribe("sample");
  begin_slow_purge(world, 0);
  world.wait(seconds(1));
  world.send({"A.instead",
              {},
              with_headers("Nats-Scheduler: A.sensor.cancelled\r\nNats-Schedule-Next: purge"),
              {}});
  world.wait(seconds(10));
  const std::string instead = world.api("STREAM.PURGE.A", R"({"filter":"A.instead"})");
  require(number_in(instead, "purged") == 1, "a cancellation is refused during the purge");
  const std::vector<Frame> samples = world.take_received();
  require(!samples.empty(), "the purge stops another schedule");
  require(std::ranges::all_of(samples, [](const Frame& each) { return each.payload() == "job"; }),
          "a schedule copies a purged message");
  const std::string left = world.api("STREAM.PURGE.A", R"({"filter":"A.sensor.*"})");
  require(number_in(left, "purged") == 0, "the purge has left messages: " + left);
}

void count_up(TaskWorld& world) {
  for (std::uint64_t count = 0; count < slow_purge_messages; ++count) {
    world.send({"A.sensor.sum", {}, with_headers("Nats-Incr: +1"), {}});
    world.wait(microseconds(200));
  }
  world.eventually(seconds(30), "increments are missing",
                   [&world] { return messages_in(world) == slow_purge_messages; });
}

void require_one_increment_after_the_purge(TaskWorld& world) {
  world.wait(seconds(10));
  world.subscribe("sum");
  world.send({"A.sensor.sum", "sum", with_headers("Nats-Incr: +1"), {}});
  world.wait(seconds(1));
  const std::vector<Frame> answers = world.take_received();
  require(answers.size() == 1 && mentions(answers.front().payload(), R"("val":"2")"),
          "the purge does not reset the counter");
}

// A source goes on counting while the sum is reset.
void purge_a_sourced_counter(TaskWorld& world) {
  const std::string counts = R"(,"allow_msg_counter":true)";
  const std::string increment = with_headers("Nats-Incr: +1");
  world.create_stream("E", counts);
  world.create_stream("A", counts + R"(,"sources":[{"name":"E","subject_transforms":)"
                                    R"([{"src":"E.*","dest":"A.sensor.$1"}]}])");
  count_up(world);
  begin_slow_purge(world, 0);
  world.send({"E.new", {}, increment, {}});
  world.send({"E.sum", {}, increment, {}});
  world.wait(seconds(1));
  const std::string info = world.api("STREAM.INFO.A");
  require(number_in(info, "last_seq") == slow_purge_messages + 1 && number_in(info, "messages") > 1,
          "exactly the increment of the other counter must pass the purge: " + info);
  require_one_increment_after_the_purge(world);
}

// The source replaces the oldest values that the purge keeps, which it counts last.
void keep_the_keys_of_a_source(TaskWorld& world) {
  world.create_stream("E");
  world.create_stream("A", std::string(one_per_subject) +
                               R"(,"sources":[{"name":"E","subject_transforms":)"
                               R"([{"src":"E.*","dest":"A.sensor.$1"}]}])");
  publish_many(
      world, [](std::uint64_t at) { return "A.sensor." + number_text(at); }, slow_purge_messages);
  constexpr std::uint64_t purged = 1000;
  begin_slow_purge(world, slow_purge_messages - purged);
  for (std::uint64_t key = purged; key < purged + 50; ++key) {
    world.send({"E." + number_text(key), {}, {}, "new"});
  }
  world.wait(seconds(20));
  require(messages_in(world) == slow_purge_messages - purged,
          "a purge keeps other keys than the newest");
}

void purge_the_counter_of_a_device(TaskWorld& world) {
  MqttDevice meter(world, {.id = "meter", .is_persistent = false, .is_version_5 = true});
  world.create_stream("A", R"(,"allow_msg_counter":true)");
  count_up(world);
  meter.connect();
  begin_slow_purge(world, 0);
  meter.send({.topic = "A/sensor/sum", .qos = 1, .is_empty = true, .is_increment = true});
  world.wait(seconds(9));
  meter.await_replies();
  meter.disconnect();
  require_one_increment_after_the_purge(world);
}

void end_a_fast_batch_with_a_rollup(TaskWorld& world) {
  world.create_stream("A", R"(,"allow_rollup_hdrs":true,"allow_batched":true)");
  store_readings(world);
  world.subscribe("batch.>");
  slow_down_disks(world);
  world.send({"A.sensor.0", "batch.id.10.fail.1.2.$FI", with_headers("Nats-Rollup: sub"), "x"});
  world.eventually(seconds(30), "a batch is not confirmed", [&world] {
    world.send({"A.ping", "batch.id.10.fail.1.4.$FI", {}, {}});
    return std::ranges::any_of(world.take_received(), [](const Frame& frame) {
      require(!mentions(frame.payload(), "error"), "an error overtakes the end of a stored batch");
      return mentions(frame.payload(), R"("count":1)");
    });
  });
  require(messages_in(world) == slow_purge_messages - slow_purge_messages / sensor_subjects + 1,
          "a batch is confirmed before its rollup is done");
}

// Keys expire faster than the links carry their markers, which exceed max_msg_size. Either the
// markers fill the log, or the leader crashes among them.
void expire_with_markers(TaskWorld& world) {
  const bool crashes = world.stage().scenario.seed % 4 != 0;
  const std::string settings = R"(,"subject_delete_marker_ttl":3600000000000,"max_msg_size":32)";
  world.create_stream("A", settings);
  publish_many(world, long_subjects("A", UINT64_MAX, 3000), crashes ? 4000 : 8000);
  const std::uint64_t keys = messages_in(world);
  Node& leader = world.nodes()[world.leader_of("A")];
  for (std::uint32_t node = 0; node < 3; ++node) {
    world.stage().network.set_rate(node, (node + 1) % 3, 1'000'000);
  }
  world.wait(seconds(61));
  world.ask(
      "$JS.API.STREAM.UPDATE.A",
      R"({"name":"A","subjects":["A.>"],"num_replicas":3,"max_age":60000000000)" + settings + "}");
  world.wait(milliseconds(5000 + draw(world, 2000)));  // from then on, Raft splits the slices
  if (crashes) {
    leader.end(false);
    leader.start_later(20'000'000);
  }
  world.wait(seconds(45));
  const std::string info = world.api("STREAM.INFO.A");
  require(number_in(info, "first_seq") > keys && number_in(info, "messages") == keys,
          "not every key has its marker: " + info);
}

// The index of an interest stream is on a slow disk. Deleting a device's consumer reads little of
// it. Deleting the one with the backlog takes long, but the publishes that wait are not refused.
void release_a_backlog(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"interest")");
  for (const std::string name : {"backlog", "device", "live"}) {
    add_consumer(world, name, R"("ack_policy":"explicit","filter_subject":"A.)" + name + "\"");
  }
  store_messages(world, "A.device", 1);
  publish_many(
      world, [](std::uint64_t /*at*/) { return "A.backlog"; }, 60'000);
  store_messages(world, "A.device", 1);
  world.wait(seconds(5));
  world.nodes()[0].slow_disks(milliseconds(400), world.now() + seconds(26));
  world.subscribe("answer");
  world.send({"$JS.API.CONSUMER.DELETE.A.device", "deleted", {}, {}});
  world.send({"A.live", "answer", {}, "x"});
  world.wait(seconds(10));
  require(world.take_received().size() == 1, "a deletion searches the backlog of other consumers");

  constexpr std::uint64_t publishes = 15;
  world.send({"$JS.API.CONSUMER.DELETE.A.backlog", "deleted", {}, {}});
  for (std::uint64_t count = 0; count < publishes; ++count) {
    world.send({"A.live", "answer", {}, "x"});
    world.wait(seconds(1));
  }
  require(world.take_received().empty(), "a publish is answered during the removal");
  world.wait(seconds(10));
  require(messages_in(world) == publishes + 1, "the stream has other messages than the live ones");
}

// Deletions arrive faster than the disk overwrites their messages.
void outrun_the_eraser(TaskWorld& world) {
  constexpr std::uint64_t messages = 20'000;
  world.create_stream("A");
  publish_many(world, long_subjects("A", 1, 8), messages);
  world.subscribe("deleted");
  for (std::uint64_t sequence = 1; sequence < messages; ++sequence) {
    world.send(
        {"$JS.API.STREAM.MSG.DELETE.A", "deleted", "", R"({"seq":)" + number_text(sequence) + "}"});
    if (sequence % 200 == 0) {
      world.wait(milliseconds(20));
    }
  }
  world.wait(seconds(2));
  std::uint64_t deleted = 0;
  std::uint64_t refused = 0;
  for (const Frame& frame : world.take_received()) {
    deleted += mentions(frame.payload(), "success") ? 1U : 0U;
    refused += mentions(frame.payload(), "no_erase") ? 1U : 0U;
  }
  require(refused > 0 && deleted + refused == messages - 1, "erasures pile up without a limit");
  world.api("STREAM.MSG.DELETE.A", R"({"no_erase":true,"seq":)" + number_text(messages) + "}");
  world.restart_all();
  require(number_in(world.api("STREAM.INFO.A"), "messages") == refused,
          "a refused deletion has an effect");
  require_within_budget(world);
}

}  // namespace

std::vector<Task> trim_tasks() {
  std::vector<Task> tasks = {
      {.name = "trims/interrupted", .play = interrupt_a_removal, .nodes = {3, 3, 1}},
      {.name = "trims/step_down", .play = step_down_in_a_purge, .nodes = {3}},
      {.name = "trims/deleted", .play = delete_in_a_purge, .nodes = {3}},
      {.name = "trims/keep", .play = keep_behind_a_purge, .nodes = {3}},
      {.name = "trims/timed", .play = purge_timed_messages, .nodes = {3}},
      {.name = "trims/counter", .play = purge_a_sourced_counter, .nodes = {3}},
      {.name = "trims/sourced_keep", .play = keep_the_keys_of_a_source, .nodes = {3}},
      {.name = "trims/mqtt_counter", .play = purge_the_counter_of_a_device, .nodes = {3}},
      {.name = "trims/fast_rollup", .play = end_a_fast_batch_with_a_rollup, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.store_mib = 16;
    task.has_random_faults = false;
    if (task.play != interrupt_a_removal) {
      task.configure = [has_mqtt = task.play == purge_the_counter_of_a_device](Scenario& scenario) {
        scenario.knobs.work_per_step = 50;
        if (has_mqtt) {
          use_mqtt(scenario);
        }
      };
    }
  }
  tasks.push_back({.name = "trims/markers",
                   .play = expire_with_markers,
                   .nodes = {3},
                   .store_mib = 128,
                   .memory_mib = 256,
                   .has_random_faults = false});
  tasks.push_back({.name = "trims/backlog",
                   .play = release_a_backlog,
                   .nodes = {1},
                   .store_mib = 16,
                   .has_random_faults = false,
                   .configure = [](Scenario& scenario) { scenario.knobs.index_cache = 0; }});
  tasks.push_back({.name = "trims/erasures",
                   .play = outrun_the_eraser,
                   .nodes = {1},
                   .store_mib = 16,
                   .memory_mib = 24,
                   .has_random_faults = false,
                   .configure = [](Scenario& scenario) {
                     scenario.knobs.append_only = 0;
                     scenario.knobs.disk_us = 5000;
                   }});
  return tasks;
}

}  // namespace rubus::sim
