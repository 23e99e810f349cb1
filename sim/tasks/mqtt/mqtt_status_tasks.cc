// Whether the store and a hub end with a device's true status and last value (ADR 111).
#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

// During the delay of two wills, one topic gets a heartbeat and the other a successor's status.
void report_during_a_will_delay(TaskWorld& world) {
  for (const std::string name : {"host", "plug"}) {
    MqttSettings settings = with_status(name, "home/" + name);
    settings.is_persistent = settings.is_version_5 = true;
    settings.will_delay = 5;
    MqttDevice device(world, settings);
    device.report("home/" + name, online, 1);
    device.disconnect();
  }
  world.wait(seconds(1));
  MqttDevice heartbeat(world, {.id = "heartbeat", .is_persistent = false});
  MqttDevice successor(world, with_status("plug-2", "home/plug"));
  heartbeat.report("home/host", online, 1);
  successor.report("home/plug", online, 1);
  keep_connected(world, {&heartbeat, &successor}, seconds(8));
  require_values(world, {{"home/host", offline}, {"home/plug", online}});
  heartbeat.disconnect();
  successor.disconnect();
}

// A server stops or crashes. A bridge returns with a new client id and clears its status. A plug
// has cleared its own before, and does not return.
void clear_a_status(TaskWorld& world) {
  Node& server = world.nodes()[world.random().below(world.nodes().size())];
  MqttDevice plug(world, with_status("plug", "home/plug"));
  MqttDevice old_bridge(world, with_status("bridge-1", "home/bridge"));
  MqttDevice bridge(world, with_status("bridge-2", "home/bridge"));
  plug.server = old_bridge.server = &server;
  old_bridge.report("home/bridge", online, 1);
  plug.report("home/plug", online, 1);
  plug.publish_run({.topic = "home/plug", .qos = 1, .retain = true, .is_empty = true}, 1);
  const FaultKind kind = one_in(world, 2) ? FaultKind::stop : FaultKind::crash;
  world.inject({kind, {server.number()}, {}, 100'000, 0});
  world.wait(seconds(3));
  plug.disconnect();
  old_bridge.disconnect();
  bridge.publish_run({.topic = "home/bridge", .qos = 1, .retain = true, .is_empty = true}, 1);
  keep_connected(world, {&bridge}, seconds(25));
  require_values(world, {{"home/bridge", 0}, {"home/plug", offline}});
  bridge.disconnect();
}

// Stops the two servers other than `last` for 8 s, and returns when `last` serves on its own.
void begin_an_outage(TaskWorld& world, const Node& last, const std::vector<MqttDevice*>& devices) {
  const FaultKind kind = one_in(world, 2) ? FaultKind::freeze : FaultKind::crash;
  for (const std::uint32_t other : {1U, 2U}) {
    world.inject({kind, {(last.number() + other) % 3}, {}, 8'000'000, 0});
  }
  keep_connected(world, devices, seconds(5));
}

// A door reports into a paused server, moves to another one and reports again. A lamp stays, and a
// meter leaves in good order: their values are later than the hub's.
void report_into_a_pause(TaskWorld& world) {
  Node& paused = world.nodes()[world.random().below(3)];
  const bool has_outage = one_in(world, 2);
  MqttDevice old_door(world, with_status("door", "home/door"));
  MqttDevice door(world, with_status(one_in(world, 2) ? "door" : "door-2", "home/door"));
  MqttDevice lamp(world, {.id = "lamp", .is_persistent = false});
  MqttDevice meter(world, {.id = "meter", .is_persistent = false});
  MqttDevice hub(world, {.id = "hub", .filter = "home/#", .filter_qos = 0});
  old_door.server = lamp.server = meter.server = &paused;
  door.server = hub.server = &world.nodes()[(paused.number() + 1) % 3];
  hub.subscribe();
  lamp.connect();
  meter.connect();
  old_door.report("home/door", online, 1);
  const std::int64_t pause_us = has_outage ? 7'000'000 : 2'000'000 + draw(world, 5'000'000);
  world.inject({FaultKind::freeze, {paused.number()}, {}, pause_us, 0});
  if (has_outage) {
    world.inject({FaultKind::freeze, {(paused.number() + 2) % 3}, {}, pause_us, 0});
  }
  world.wait(milliseconds(100));
  old_door.report("home/state", 1, 0);
  old_door.report("home/door", online, 0);
  keep_connected(world, {&hub}, milliseconds(400));
  old_door.disconnect();
  hub.report("home/lamp", 1, 0);
  hub.report("home/meter", 1, 0);
  keep_connected(world, {&hub}, milliseconds(500));
  lamp.report("home/lamp", 2, 0);
  meter.report("home/meter", 2, 0);
  meter.leave();
  door.report("home/door", online, 0);
  door.report("home/state", 2, 0);
  keep_connected(world, {&door, &hub}, seconds(25));
  require(hub.values["home/state"] == 2 && hub.values["home/door"] == online,
          "a subscriber ends with a message of an abandoned connection");
  require_values(world,
                 {{"home/state", 2}, {"home/door", online}, {"home/lamp", 2}, {"home/meter", 2}});
  for (MqttDevice* const each : {&door, &lamp, &hub}) {
    each->disconnect();
  }
}

// A bridge's old connection ends in an outage, and its will loses against the status that the new
// one has retained before.
void correct_a_provisional_will(TaskWorld& world) {
  constexpr std::uint64_t command = 7;
  MqttDevice old_bridge(world, with_status("bridge-1", "home/bridge"));
  MqttDevice bridge(world, with_status("bridge-2", "home/bridge"));
  MqttDevice hub(world, {.id = "hub",
                         .is_persistent = false,
                         .filter = "home/#",
                         .filter_qos = one_in(world, 2) ? 0U : 1U});
  MqttDevice door(world, {.id = "door", .filter = "home/door", .filter_qos = 1});
  Node& last = world.nodes()[world.random().below(3)];
  old_bridge.server = bridge.server = hub.server = door.server = &last;
  old_bridge.report("home/bridge", online, 1);
  const Instant silent_since = world.now();
  hub.subscribe();
  door.subscribe();
  hub.report("home/door", command, 1);
  keep_connected(world, {&hub, &door}, seconds(2));
  bridge.report("home/bridge", online, 1);
  // Its keep-alive ends after 30 s.
  keep_connected(world, {&bridge, &hub, &door}, silent_since + seconds(24) - world.now());
  begin_an_outage(world, last, {&bridge, &hub, &door});
  keep_connected(world, {&bridge, &hub, &door}, seconds(20));
  require(std::ranges::count(hub.delivered, offline) > 0, "the will does not fall in the outage");
  // The will stands if the new leader has restarted, and so does not know the age of the status.
  require(hub.values["home/bridge"] == read_retained(world)["home/bridge"],
          "a correction is missing");
  require(std::ranges::count(hub.delivered, command) == 1 && door.delivered.size() == 1,
          "a correction repeats the message of another topic");
  for (MqttDevice* const each : {&old_bridge, &bridge, &hub, &door}) {
    each->disconnect();
  }
}

}  // namespace

std::vector<Task> mqtt_status_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_status_delayed", .play = report_during_a_will_delay},
      {.name = "features/mqtt_status_cleared", .play = clear_a_status},
      {.name = "features/mqtt_status_paused", .play = report_into_a_pause, .nodes = {3}},
      {.name = "features/mqtt_status_corrected", .play = correct_a_provisional_will, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = use_mqtt;
  }
  return tasks;
}

}  // namespace rubus::sim
