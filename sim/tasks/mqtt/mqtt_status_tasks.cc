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

}  // namespace

std::vector<Task> mqtt_status_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_status_delayed", .play = report_during_a_will_delay},
      {.name = "features/mqtt_status_cleared", .play = clear_a_status},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = use_mqtt;
  }
  return tasks;
}

}  // namespace rubus::sim
