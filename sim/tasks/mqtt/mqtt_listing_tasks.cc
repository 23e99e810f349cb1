// What a new MQTT subscriber gets while the retained messages change.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

void retain_long_topics(MqttDevice& sensor, std::uint64_t total) {
  for (std::uint64_t number = 1; number <= total; ++number) {
    sensor.send({"home/" + std::string(2000, 'a') + number_text(number), number, 1, true});
    if (number % 20 == 0) {
      sensor.await_replies();
    }
  }
}

// The leader changes while a tool lists the retained messages, and a sensor reports.
void elect_during_a_listing(TaskWorld& world) {
  constexpr std::uint64_t total = 300;
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice tool(world, {.id = "tool", .is_persistent = false, .filter = "home/#"});
  retain_long_topics(sensor, total);
  tool.subscribe();
  world.send({"$JS.API.STREAM.LEADER.STEPDOWN.$MQTT_state", "stepped_down", {}, {}});
  for (std::uint64_t number = total + 1; number <= 2 * total; ++number) {
    sensor.send({"home/sensor", number, 1, false});
    world.wait(milliseconds(1));
  }
  tool.listen_for(2 * total);
  require(std::ranges::count_if(tool.delivered, [](auto each) { return each > total; }) == total,
          "a subscriber misses messages during its listing");
  tool.disconnect();
  sensor.disconnect();
}

// A tool lists more retained messages than the feed sends at once, while a sensor reports.
void list_retained_messages(TaskWorld& world) {
  constexpr std::uint64_t total = 300;
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  retain_long_topics(sensor, total);
  const auto qos = static_cast<std::uint32_t>(draw(world, 3));
  MqttDevice tool(world,
                  {.id = "tool", .is_persistent = false, .filter = "home/#", .filter_qos = qos});
  tool.connect();
  std::uint64_t last = total;
  world.eventually(seconds(30), "the retained messages do not arrive", [&] {
    for (int turn = 0; turn < 50; ++turn, world.wait(milliseconds(1))) {
      if (tool.delivered.size() < total) {
        sensor.send({"home/sensor", ++last, static_cast<std::uint32_t>(draw(world, 2)), false});
      }
      sensor.stay_connected();
      tool.stay_connected();
    }
    return tool.values.size() > total && tool.values["home/sensor"] == last;
  });
  require(std::all_of(tool.delivered.begin(), tool.delivered.begin() + total,
                      [](std::uint64_t number) { return number <= total; }),
          "a live message precedes a retained one");
  tool.disconnect();
  sensor.disconnect();
}

// The disk withholds one retained message, for which many sessions have a queued copy too.
void list_past_a_bad_sector(TaskWorld& world) {
  std::vector<std::unique_ptr<MqttDevice>> lamps;
  for (int number = 0; number < 20; ++number) {
    lamps.push_back(std::make_unique<MqttDevice>(
        world, MqttSettings{.id = "lamp" + number_text(number), .filter = "home/+/fragile"}));
    lamps.back()->subscribe();
    lamps.back()->leave();
  }
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  sensor.report("home/hall/fragile", 1, 1);
  retain_long_topics(sensor, 600);  // until there is a checkpoint
  sensor.report("home/last", 7, 1);
  sensor.leave();
  world.wait(seconds(15));
  world.restart_all();
  world.end_faults();
  SimDisk& disk = world.nodes()[0].disk(0);
  disk.fail_reads(DiskStatus::not_found, "hall.fragile");
  for (const auto& lamp : lamps) {
    lamp->connect();
  }
  const auto values = read_retained(world);
  require(values.contains("home/last") && !values.contains("home/hall/fragile"),
          "an unreadable message holds up other topics");
  disk.fail_reads(DiskStatus::done);
  for (const auto& lamp : lamps) {
    lamp->listen_for(1);
    lamp->disconnect();
  }
}

// Panels subscribe while a sensor keeps replacing its retained value. None sees it go back.
void subscribe_during_updates(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  std::uint64_t last = 0;
  for (int round = 0; round < 10; ++round) {
    MqttDevice panel(world, {.id = "panel" + number_text(round),
                             .is_persistent = false,
                             .filter = "home/#",
                             .filter_qos = static_cast<std::uint32_t>(draw(world, 3))});
    const auto qos = static_cast<std::uint32_t>(draw(world, 2));
    world.eventually(seconds(30), "the last retained value does not arrive", [&] {
      for (int turn = 0; turn < 50; ++turn, world.wait(microseconds(200 + draw(world, 2000)))) {
        if (panel.delivered.size() < 10) {
          sensor.send({"home/sensor", ++last, qos, true});
        }
        sensor.stay_connected();
        panel.stay_connected();
      }
      return panel.delivered.size() >= 10 && panel.delivered.back() == last;
    });
    require(std::ranges::is_sorted(panel.delivered), "an older value follows the retained one");
    panel.disconnect();
  }
  sensor.disconnect();
}

// A gateway without subscribers is sent a QoS 0 value or a will, but not the QoS 1 value after it.
void subscribe_between_values(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  const auto pause = [&world] { world.wait(microseconds(draw(world, 2 * world.knobs().disk_us))); };
  std::uint64_t last = 0;
  for (int round = 0; round < 20; ++round) {
    const MqttMessage first{"home/sensor", ++last, 0, true};
    MqttDevice dying(world, {.id = "dying", .is_persistent = false, .will = first});
    MqttDevice panel(world, {.id = "panel" + number_text(round), .is_persistent = false});
    panel.connect();
    sensor.connect();
    const bool is_will = round % 2 == 1;
    if (is_will) {
      dying.connect();
      dying.disconnect();
      pause();
    } else {
      sensor.send(first);
    }
    sensor.send({"home/sensor", ++last, 1, true});
    pause();
    panel.try_subscribe("home/#", 1);
    panel.listen_until_silence();
    panel.disconnect();
    const std::uint64_t stored = is_will ? read_retained(world)["home/sensor"] : last;
    require(panel.values["home/sensor"] == stored, "a new subscriber ends with an older value");
  }
  sensor.disconnect();
}

// The coordinator gives a server up after 10 s, although its clients are still there.
void outlast_a_server(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice panel(world, {.id = "panel", .filter = "home/door", .filter_qos = 0});
  MqttDevice other(world, {.id = "other", .is_persistent = false});
  other.report("home/door", 1, 1);
  other.leave();
  world.wait(seconds(3));
  const std::uint32_t leader = world.leader_of("$MQTT_state");
  other.server = &world.nodes()[leader];
  sensor.server = panel.server = &world.nodes()[(leader + 1) % 3];
  panel.subscribe();
  sensor.report("home/reading", 1, 1);
  const FaultKind kind = one_in(world, 2) ? FaultKind::freeze : FaultKind::partition;
  world.inject({kind, {sensor.server->number()}, {}, 14'000'000, 0});
  sensor.report("home/reading", 2, 0);
  sensor.report("home/moved", 1, 0);
  world.wait(seconds(2));
  other.report("home/moved", 2, 1);
  other.report("home/door", 2, 1);
  other.leave();
  world.wait(seconds(20));
  sensor.disconnect();
  panel.disconnect();
  panel.listen_until_silence();
  require(panel.values["home/door"] == 2, "a resumed subscriber keeps an old value");
  world.inject({FaultKind::crash, {panel.server->number()}, {}, 1'000'000, 0});
  world.wait(seconds(15));
  panel.disconnect();
  panel.delivered.clear();
  panel.listen_until_silence();
  require(panel.delivered.empty(), "a restart repeats a retained message");
  panel.disconnect();
  std::map<std::string, std::uint64_t> stored = read_retained(world);
  require(stored["home/reading"] == 2 || kind == FaultKind::freeze,
          "a retained message is lost with its connection");
  require(stored["home/moved"] == 2, "a retained message replaces a later one");
}

// A gateway's batch is lost in a partition that ends before the coordinator gives that server up.
void repeat_an_old_batch(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .filter = "home/#"});
  MqttDevice other(world, {.id = "other", .is_persistent = false});
  other.report("home/moved", 1, 1);
  other.leave();
  world.wait(seconds(3));
  const std::uint32_t leader = world.leader_of("$MQTT_state");
  other.server = &world.nodes()[leader];
  sensor.server = panel.server = &world.nodes()[(leader + 1) % 3];
  panel.subscribe();
  sensor.report("home/reading", 1, 1);
  world.inject(
      {FaultKind::partition, {sensor.server->number()}, {}, 3'500'000 + draw(world, 4'000'000), 0});
  sensor.send({"home/moved", 2, 0, true});
  sensor.send({"home/reading", 2, 0, true});
  world.wait(seconds(1));
  if (one_in(world, 2)) {
    LoadConnection operator_tool(world.stage(), *other.server, "operator", "unused");
    operator_tool.publish("$JS.API.STREAM.LEADER.STEPDOWN.$MQTT_state", "unused", "");
    operator_tool.flush();
    world.wait(milliseconds(1'500));
    operator_tool.close();
  }
  other.report("home/moved", 3, 1);
  other.leave();
  world.wait(seconds(15));
  panel.stay_connected();
  panel.listen_until_silence();
  sensor.disconnect();
  panel.disconnect();
  std::map<std::string, std::uint64_t> stored = read_retained(world);
  require(stored["home/reading"] == 2, "a retained message is lost with its batch");
  require(stored["home/moved"] == 3, "a repeated batch replaces a later retained message");
  for (const auto& [topic, value] : stored) {
    require(panel.values[topic] == value,
            "a subscriber ends with " + number_text(panel.values[topic]) + " for " + topic);
  }
}

// A server's only subscriber has a queue, so the coordinator sends it no live copies. A panel
// subscribes there during a partition.
void subscribe_while_cut_off(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice logger(world, {.id = "logger", .filter = "home/#", .filter_qos = 1});
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .filter = "home/#"});
  sensor.report("home/door", 1, 1);
  sensor.leave();
  world.wait(seconds(3));
  const std::uint32_t leader = world.leader_of("$MQTT_state");
  sensor.server = &world.nodes()[leader];
  logger.server = panel.server = &world.nodes()[(leader + 1) % 3];
  logger.subscribe();
  world.inject(
      {FaultKind::partition, {panel.server->number()}, {}, 6'000'000 + draw(world, 2'000'000), 0});
  keep_connected(world, {&logger}, milliseconds(4'500));
  panel.subscribe();
  sensor.publish_run({"home/bell", 2, 1, false}, 1);
  sensor.leave();
  world.eventually(seconds(15), "a subscriber misses a message and stays connected", [&] {
    keep_connected(world, {&logger, &panel}, milliseconds(100));
    return !panel.is_connected() || panel.values.contains("home/bell");
  });
  logger.disconnect();
  panel.disconnect();
}

// A returning panel subscribes again, and the full store cannot queue the retained value.
void list_behind_a_queue(TaskWorld& world) {
  constexpr std::uint64_t queued = 50;
  const auto qos = static_cast<std::uint32_t>(1 + draw(world, 2));
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice panel(world, {.id = "panel",
                           .filter = "home/#",
                           .filter_qos = qos,
                           .is_version_5 = true,
                           .receive_maximum = one_in(world, 2) ? 1U : 20U,
                           .subscribes_again = true});
  panel.subscribe();
  panel.leave();
  world.wait(seconds(1));
  sensor.publish_run({"home/door", 1, qos, true}, queued);
  sensor.report("home/door", queued + 1, 0);
  sensor.leave();
  world.wait(seconds(3));
  world.inject({FaultKind::full, {0, 1, 2}, {}, 10'000'000, 0});
  world.wait(seconds(2));
  panel.listen_for(queued);
  panel.listen_until_silence();
  require(panel.values["home/door"] == queued + 1, "a retained value overtakes an older one");
  panel.disconnect();
}

}  // namespace

std::vector<Task> mqtt_listing_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_retained_listing", .play = list_retained_messages},
      {.name = "features/mqtt_retained_updates", .play = subscribe_during_updates},
      {.name = "features/mqtt_first_subscriber", .play = subscribe_between_values},
      {.name = "features/mqtt_bad_sector", .play = list_past_a_bad_sector, .nodes = {1}},
      {.name = "features/mqtt_listing_election", .play = elect_during_a_listing, .nodes = {3}},
      {.name = "features/mqtt_outlasted", .play = outlast_a_server, .nodes = {3}},
      {.name = "features/mqtt_old_batch", .play = repeat_an_old_batch, .nodes = {3}},
      {.name = "features/mqtt_cut_off_subscriber", .play = subscribe_while_cut_off, .nodes = {3}},
      {.name = "features/mqtt_full_listing", .play = list_behind_a_queue, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = use_mqtt;
  }
  return tasks;
}

}  // namespace rubus::sim
