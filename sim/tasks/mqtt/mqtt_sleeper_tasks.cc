// Commands and readings of a device which sleeps, and wakes only briefly.
#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

const MqttSettings valve_settings{
    .id = "valve", .filter = "home/valve", .filter_qos = 1, .is_version_5 = true};

// A sensor keeps a slow disk busy, and the device stays for less than one flush.
void wake_briefly(TaskWorld& world) {
  MqttDevice valve(world, valve_settings);
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false, .is_version_5 = true});
  valve.subscribe();
  sensor.send({"home/valve", 1, 1, false});
  valve.listen_for(1);
  // Commands that it misses, and that expire.
  for (std::int64_t missed = 10 * draw(world, 2); missed > 0; --missed) {
    sensor.send({"home/valve", 3, 1, false, 1});
  }
  sensor.await_replies();
  world.wait(milliseconds(200));
  valve.disconnect();
  world.wait(seconds(2));
  sensor.send({"home/valve", 2, 1, false});
  sensor.await_replies();
  std::uint64_t reading = 0;
  const auto run = [&](int turns) {
    for (; turns > 0; --turns, world.wait(milliseconds(2))) {
      sensor.send({"home/reading", ++reading, 1, true});
    }
  };
  for (int wake_up = 0; wake_up < 6 && valve.values["home/valve"] != 2; ++wake_up) {
    for (; !valve.is_connected(); valve.stay_connected()) {
      run(1);
    }
    run(4);
    valve.stay_connected();
    valve.leave();
    run(100);
  }
  require(valve.values["home/valve"] == 2, "a device that wakes briefly never gets its command");
  sensor.disconnect();
}

// The device falls asleep as the command arrives, and wakes after its expiry.
void oversleep(TaskWorld& world) {
  MqttDevice valve(world, valve_settings);
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .is_version_5 = true});
  valve.subscribe();
  panel.send({"home/valve", 1, 1, false, 3});
  panel.send({"home/valve", 2, 1, false, 600});
  panel.await_replies();
  panel.disconnect();
  world.wait(milliseconds(500));
  valve.disconnect();
  world.wait(seconds(5));
  valve.listen_for(1);
  require(valve.delivered == std::vector<std::uint64_t>{2}, "an expired command is delivered");
  valve.disconnect();
}

// A new leader takes every queued message for sent, also one that waits behind a full window.
void expire_after_an_election(TaskWorld& world) {
  MqttSettings settings = valve_settings;
  settings.receive_maximum = 1;
  MqttDevice valve(world, settings);
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .is_version_5 = true});
  valve.subscribe();
  panel.send({"home/valve", 1, 1, false});
  panel.send({"home/valve", 2, 1, false, 1});
  panel.send({"home/valve", 3, 1, false});
  panel.await_replies();
  world.request("$JS.API.STREAM.LEADER.STEPDOWN.$MQTT_state", {});
  world.wait(milliseconds(2'500));
  valve.listen_for(2);
  require(valve.delivered == std::vector<std::uint64_t>{1, 3}, "an expired command is delivered");
  valve.disconnect();
  panel.disconnect();
}

std::string packet(char first_byte, const std::string& body) {
  return std::string{first_byte, static_cast<char>(body.size())} + body;
}

// CONNECT, a retained reading and DISCONNECT.
void report_in_one_write(TaskWorld& world, Node& server, std::uint64_t number) {
  using namespace std::string_literals;
  Wire& wire = connect_workload(world.stage(), server, ConnectionKind::mqtt);
  const std::string bytes = packet(0x10, "\0\4MQTT\4\2\0\0\0\4door"s) +
                            packet(0x31, "\0\11home/door"s + number_text(number)) +
                            packet('\xE0', {});
  wire.from(0).send(world.now(), bytes);
  world.stage().network.arm(wire);
}

// The readings come faster than the sessions commit, or while the other servers are lost.
void report_without_waiting(TaskWorld& world) {
  Node& server = world.nodes().front();
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .filter = "home/door"});
  panel.server = &server;
  panel.subscribe();
  world.wait(seconds(1));
  const bool has_outage = world.nodes().size() == 3 && one_in(world, 2);
  if (has_outage) {
    world.inject({FaultKind::crash, {1, 2}, {}, 6'000'000, 0});
  }
  std::vector<std::uint64_t> sent;
  for (std::uint64_t number = 1; number <= 8; ++number, panel.stay_connected()) {
    report_in_one_write(world, server, number);
    sent.push_back(number);
    world.wait(milliseconds(has_outage ? 500 : 5 + draw(world, 40)));
  }
  panel.listen_for(sent.size());
  // After an outage it gets the retained message again.
  require(std::equal(sent.begin(), sent.end(), panel.delivered.begin()),
          "the connections of one device overtake each other");
  panel.disconnect();
  world.end_faults();
  world.wait(seconds(10));
  require(read_retained(world)["home/door"] == sent.back(), "an earlier reading stays retained");
}

// For longer than a CONNECT may wait. Only the excess is lost.
void report_too_often(TaskWorld& world) {
  constexpr std::uint64_t readings = 1500;
  MqttDevice(world, {.id = "first", .is_persistent = false}).report("home/other", 1, 1);
  for (std::uint64_t number = 1; number <= readings; ++number) {
    report_in_one_write(world, world.nodes().front(), number);
    world.wait(milliseconds(15));
  }
  world.wait(seconds(11));
  require(read_retained(world)["home/door"] > readings - 20, "an overload stops all readings");
}

// The device clears the command before the SUBACK has arrived.
void clear_a_command_at_once(TaskWorld& world) {
  MqttDevice panel(world, {.id = "panel", .is_persistent = false});
  MqttDevice valve(world, {.id = "valve", .is_persistent = one_in(world, 2)});
  panel.report("home/valve", 1, 1);
  panel.disconnect();
  valve.connect();
  valve.try_subscribe("home/valve", static_cast<std::uint32_t>(draw(world, 2)));
  valve.send({"home/valve", 0, static_cast<std::uint32_t>(draw(world, 2)), true, 0, true});
  valve.listen_until_silence();
  require(valve.delivered == std::vector<std::uint64_t>{1, 0}, "a device misses its command");
  valve.disconnect();
}

// A hub asks for a device's state before the SUBACK has arrived.
void subscribe_and_ask(TaskWorld& world) {
  MqttDevice hub(world, {.id = "hub", .is_persistent = one_in(world, 2)});
  MqttDevice lamp(world, {.id = "lamp", .is_persistent = false, .filter = "home/ask"});
  hub.server = &world.nodes()[world.random().below(3)];
  lamp.server = &world.nodes()[(hub.server->number() + 1 + world.random().below(2)) % 3];
  lamp.subscribe();
  hub.connect();
  world.wait(milliseconds(draw(world, 200)));
  hub.try_subscribe("home/state", static_cast<std::uint32_t>(draw(world, 2)));
  hub.send({"home/ask", 1, 0, false});
  lamp.listen_for(1);
  lamp.send({"home/state", 2, 1, false});
  lamp.await_replies();
  hub.listen_until_silence();
  require(hub.delivered == std::vector<std::uint64_t>{2}, "a hub misses the answer to its request");
  hub.disconnect();
  lamp.disconnect();
}

// For the valve, which has just left.
void queue_a_command(TaskWorld& world, MqttDevice& sensor) {
  world.wait(milliseconds(300));
  sensor.send({"home/valve", 1, 1, false});
  sensor.await_replies();
}

// A command waits for a device, which returns before its session expires. The coordinator cannot
// act on its CONNECT until afterwards. Another device's session ends meanwhile.
// A device that sleeps again from 8 s to 15 s is never away for as long as its expiry.
template <bool sleeps_again>
void return_just_in_time(TaskWorld& world) {
  MqttSettings settings = valve_settings;
  settings.session_seconds = 10;
  MqttDevice valve(world, settings);
  settings.id = "absent";
  MqttDevice absent(world, settings);
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false, .is_version_5 = true});
  valve.server = sensor.server = &world.nodes()[0];
  for (MqttDevice* const device : {&valve, &absent}) {
    device->subscribe();
    device->disconnect();
  }
  queue_a_command(world, sensor);
  if (world.nodes().size() == 1) {
    world.inject({FaultKind::hang, {0}, {}, 12'000'000, 0});
    sensor.send({"home/other", 2, 1, true});
  } else {
    world.inject({FaultKind::crash, {1}, {}, 12'000'000, 0});
    world.inject({FaultKind::crash, {2}, {}, 12'000'000, 0});
  }
  for (int tick = 0; tick < 200; ++tick) {
    sensor.stay_connected();
    if (sleeps_again && tick >= 80 && tick < 150) {
      valve.disconnect();
    } else if (tick > 60) {
      valve.stay_connected();
    }
    world.wait(milliseconds(100));
  }
  require(valve.delivered == std::vector<std::uint64_t>{1},
          "a device that is back loses a command");
  const std::string sessions = world.api("MQTT.LIST.$MQTT_state");
  require(mentions(sessions, "valve") && !mentions(sessions, "absent"), "a session never expires");
  valve.disconnect();
  sensor.disconnect();
}

// All disks hang. The device visits one server before its session expires, and another afterwards.
void visit_two_servers(TaskWorld& world) {
  MqttSettings settings = valve_settings;
  settings.session_seconds = 12;
  MqttDevice valve(world, settings);
  std::deque<MqttDevice> sensors;
  for (Node& node : world.nodes()) {
    sensors.emplace_back(
        world, MqttSettings{.id = "sensor" + number_text(node.number()), .is_persistent = false});
    sensors.back().server = &node;
    sensors.back().connect();
  }
  valve.subscribe();
  valve.leave();
  const Instant left_at = world.now();
  queue_a_command(world, sensors.front());
  world.inject({FaultKind::hang, {0, 1, 2}, {}, 15'000'000, 0});
  for (MqttDevice& sensor : sensors) {
    sensor.send({"home/other", 2, 1, true});
  }
  const std::uint64_t first = world.random().below(3);
  for (const std::uint64_t visit : {0U, 1U}) {
    for (; world.now() < left_at + seconds(visit == 0 ? 7 : 14); world.wait(milliseconds(100))) {
      std::ranges::for_each(sensors, &MqttDevice::stay_connected);
    }
    valve.server = &world.nodes()[(first + visit) % 3];
    valve.connect();
    valve.leave();
  }
  std::ranges::for_each(sensors, &MqttDevice::disconnect);
  world.wait(seconds(6));
  valve.listen_for(1);
  valve.disconnect();
}

// The device's server dies, and the quorum with it. The device dies too, on the last server.
void die_during_a_visit(TaskWorld& world) {
  MqttSettings settings = valve_settings;
  settings.will = {"home/status", 9, 1, false};
  MqttDevice valve(world, settings);
  MqttDevice panel(world, {.id = "panel", .filter = "home/status", .filter_qos = 1});
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  valve.server = &world.nodes()[1];
  sensor.server = &world.nodes()[0];
  valve.subscribe();
  panel.subscribe();
  panel.leave();
  sensor.report("home/other", 1, 1);
  world.wait(seconds(1));
  world.inject({FaultKind::crash, {1, 2}, {}, 12'000'000, 0});
  valve.disconnect();
  valve.server = sensor.server;
  sensor.send({"home/other", 2, 1, true});
  world.wait(seconds(5));  // until the gateway answers a CONNECT without submitting it
  valve.connect();
  valve.disconnect();
  sensor.disconnect();
  world.wait(seconds(40));
  panel.listen_for(1);
  panel.disconnect();
}

// After a power cut one server starts early. The device returns to it before its session expires.
void return_to_the_first_server(TaskWorld& world) {
  MqttSettings settings = valve_settings;
  settings.session_seconds = 10;
  MqttDevice valve(world, settings);
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  valve.subscribe();
  valve.disconnect();
  queue_a_command(world, sensor);
  sensor.disconnect();
  world.inject({FaultKind::power_off, {0}, {}, 1'000'000, 0});
  world.inject({FaultKind::power_off, {1, 2}, {}, 14'000'000, 0});
  valve.server = &world.nodes()[0];
  for (int tick = 0; tick < 250; ++tick) {
    valve.stay_connected();
    world.wait(milliseconds(100));
  }
  require(valve.delivered == std::vector<std::uint64_t>{1},
          "a device that is back loses a command");
  valve.disconnect();
}

// The device leaves a connection from an outage behind on a server that then hangs. That one had
// asked for a short expiry. Its server returns in a later term.
void leave_a_stale_connection(TaskWorld& world) {
  MqttDevice valve(world, valve_settings);
  MqttSettings settings = valve_settings;
  settings.session_seconds = 3;
  MqttDevice stale(world, settings);
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  stale.server = &world.nodes()[0];
  valve.server = sensor.server = &world.nodes()[1];
  valve.subscribe();
  valve.leave();
  world.wait(seconds(1));
  world.inject({FaultKind::crash, {1, 2}, {}, 5'000'000, 0});
  stale.connect();
  world.inject({FaultKind::freeze, {0}, {}, 25'000'000, 0});
  world.wait(seconds(10));
  valve.connect();
  valve.leave();
  queue_a_command(world, sensor);
  sensor.disconnect();
  world.inject({FaultKind::crash, {1, 2}, {}, 1'000'000, 0});
  world.wait(seconds(40));
  stale.disconnect();
  valve.listen_for(1);
  valve.disconnect();
}

// A device that subscribes only to a new session would find this one present.
void give_up_connecting(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice valve(world, valve_settings);
  valve.server = sensor.server = &world.nodes()[0];
  sensor.report("home/reading", 1, 1);
  for (Node& node : world.nodes()) {
    node.slow_disks(milliseconds(900), world.now() + milliseconds(500));
  }
  valve.stay_connected();
  world.wait(milliseconds(50));
  valve.stay_connected();
  world.wait(milliseconds(100));
  valve.disconnect();
  world.wait(seconds(3));
  require(!mentions(world.api("MQTT.LIST.$MQTT_state"), "valve"),
          "a CONNECT that its client has given up leaves a session");
  sensor.disconnect();
}

}  // namespace

std::vector<Task> mqtt_sleeper_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_brief_wake_up", .play = wake_briefly},
      {.name = "features/mqtt_expired_command", .play = oversleep},
      {.name = "features/mqtt_expired_in_election", .play = expire_after_an_election, .nodes = {3}},
      {.name = "features/mqtt_timely_return", .play = return_just_in_time<false>, .nodes = {3, 1}},
      {.name = "features/mqtt_timely_visit", .play = return_just_in_time<true>, .nodes = {3, 1}},
      {.name = "features/mqtt_timely_twice", .play = visit_two_servers, .nodes = {3}},
      {.name = "features/mqtt_dead_visitor", .play = die_during_a_visit, .nodes = {3}},
      {.name = "features/mqtt_timely_boot", .play = return_to_the_first_server, .nodes = {3}},
      {.name = "features/mqtt_stale_settings", .play = leave_a_stale_connection, .nodes = {3}},
      {.name = "features/mqtt_abandoned_connect", .play = give_up_connecting, .nodes = {3, 1}},
      {.name = "features/mqtt_hasty_reports", .play = report_without_waiting, .nodes = {3, 1}},
      {.name = "features/mqtt_hasty_overload", .play = report_too_often, .nodes = {3, 1}},
      {.name = "features/mqtt_hasty_clearing", .play = clear_a_command_at_once, .nodes = {3, 1}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) {
      use_mqtt(scenario);
      scenario.knobs.disk_us = 20'000;
    };
  }
  tasks.push_back({.name = "features/mqtt_hasty_request",
                   .play = subscribe_and_ask,
                   .nodes = {3},
                   .has_random_faults = false,
                   .configure = [](Scenario& scenario) {
                     use_mqtt(scenario);
                     scenario.knobs.peer_latency_us = 20'000;
                   }});
  return tasks;
}

}  // namespace rubus::sim
