// The limit on the queue of an MQTT session, and the states of a home through its outages.
#include <algorithm>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// A subscriber is away while its queue overflows. It then gets exactly the limit: the newest
// messages, or with `discard: new` every one that was acknowledged.
void overflow_a_queue(TaskWorld& world) {
  const auto limit = static_cast<std::size_t>(world.knobs().mqtt_queue);
  const bool discards_new = world.knobs().mqtt_discards_new != 0;
  MqttDevice subscriber(world, {.id = "subscriber", .filter = "queue/#", .filter_qos = 1});
  subscriber.subscribe();
  subscriber.disconnect();
  world.end_faults();

  world.faults().start();
  MqttDevice publisher(world, {.id = "publisher", .is_version_5 = true});
  std::uint64_t number = 0;
  while (number < 3 * limit) {
    publisher.publish(++number);
    if (one_in(world, 6)) {
      world.faults().strike();
    }
  }
  world.end_faults();
  // Faults may have made the server refuse most of them.
  for (std::size_t missing = limit - std::min(limit, publisher.acknowledged.size()); missing > 0;
       --missing) {
    publisher.publish(++number);
  }
  publisher.disconnect();

  subscriber.listen_until_silence();
  subscriber.disconnect();
  const std::vector<std::uint64_t>& delivered = subscriber.delivered;
  require(delivered.size() == limit, "a queue with a limit of " + number_text(limit) +
                                         " delivers " + number_text(delivered.size()) +
                                         " messages");
  require(std::ranges::adjacent_find(delivered, std::greater_equal()) == delivered.end(),
          "a queue delivers a message twice or out of order");
  for (const std::uint64_t each : publisher.acknowledged) {
    require(std::ranges::binary_search(delivered, each) || (!discards_new && each < delivered[0]),
            "a full queue loses the acknowledged message " + number_text(each));
  }
}

// Under traffic, a persistent session adds overlapping filters and changes their QoS.
void change_subscriptions(TaskWorld& world) {
  MqttDevice absent(world, {.id = "absent", .filter = "queue/#"});
  absent.subscribe();
  absent.disconnect();
  MqttDevice subscriber(world, {.id = "subscriber", .filter = "queue/#", .filter_qos = 0});
  subscriber.subscribe();
  MqttDevice publisher(world, {.id = "publisher"});
  constexpr std::uint64_t total = 150;
  for (std::uint64_t number = 1; number <= total; ++number) {
    publisher.send({"queue/a", number, 1, false});
    if (one_in(world, 8)) {
      subscriber.try_subscribe(one_in(world, 3) ? "queue/+" : "queue/#",
                               static_cast<std::uint32_t>(draw(world, 2) * (1 + draw(world, 2))));
    }
    subscriber.stay_connected();
    world.wait(microseconds(draw(world, 8000)));
  }
  publisher.await_replies();
  subscriber.listen_until_silence();
  std::uint64_t last = 0;
  for (const std::uint64_t number : subscriber.delivered) {
    require(number == last + 1, "message " + number_text(number) + " follows " + number_text(last));
    last = number;
  }
  require(last == total, "a subscriber gets only " + number_text(last) + " messages");
  subscriber.disconnect();
  publisher.disconnect();
}

// A QoS 0 message waits in the queue behind one of QoS 1. Every server crashes soon after.
void crash_after_qos_0(TaskWorld& world) {
  MqttDevice lamp(world, {.id = "lamp", .filter = "queue/#", .filter_qos = 1});
  lamp.subscribe();
  MqttDevice button(world, {.id = "button", .is_persistent = false});
  button.send({"queue/a", 1, 1, false});
  button.send({"queue/a", 2, 0, false});
  lamp.listen_for(2);
  world.wait(milliseconds(draw(world, 30)));
  for (Node& node : world.nodes()) {
    node.end(false);
    node.start_later(100'000);
  }
  button.disconnect();
  lamp.disconnect();
  world.end_faults();
  lamp.listen_until_silence();
  require(std::ranges::count(lamp.delivered, 2U) == 1, "a QoS 0 message arrives twice");
  lamp.disconnect();
}

// A persistent session loses its connection while it gets more retained messages than its queue
// holds. It does not subscribe again.
void interrupt_retained_messages(TaskWorld& world) {
  constexpr std::uint64_t total = 40;
  MqttDevice publisher(world, {.id = "publisher"});
  for (std::uint64_t number = 1; number <= total; ++number) {
    publisher.report("home/" + number_text(number), number, 2);
  }
  publisher.disconnect();
  MqttDevice panel(world, {.id = "panel", .filter = "home/#", .filter_qos = 2});
  panel.subscribe();
  while (panel.delivered.size() < total) {
    panel.disconnect();
    if (one_in(world, 3)) {
      world.wait(milliseconds(draw(world, 50)));
      crash_any(world);
      world.end_faults();
    }
    panel.listen_for(
        std::min(total, panel.delivered.size() + 1 + static_cast<std::uint64_t>(draw(world, 20))));
  }
  panel.listen_until_silence();
  panel.disconnect();
  require(panel.values.size() == total && panel.delivered.size() == total,
          "a retained message arrives twice");
}

// The servers return one by one with stale clocks. A bridge returns with a new client id, a plug
// stays dead, and a door and a lamp with a persistent session use the first server.
void cut_the_power(TaskWorld& world) {
  MqttDevice door(world, {.id = "door", .is_persistent = false});
  MqttDevice lamp(world,
                  {.id = "lamp", .filter = "home/door", .filter_qos = 0, .subscribes_again = true});
  MqttDevice plug(world, with_status("plug", "home/plug"));
  MqttDevice old_bridge(world, with_status("bridge-1", "home/bridge"));
  lamp.subscribe();
  door.report("home/door", 1, 1);
  plug.report("home/plug", online, 1);
  old_bridge.report("home/bridge", online, 1);
  Fault cut{FaultKind::stale_boot, {}, {}, 500'000, 9'000'000};
  const std::uint64_t first = world.random().below(world.nodes().size());
  for (std::uint64_t at = 0; at < world.nodes().size(); ++at) {
    cut.nodes.push_back(static_cast<std::uint32_t>((first + at) % world.nodes().size()));
  }
  world.inject(cut);
  for (MqttDevice* const each : {&door, &lamp, &plug, &old_bridge}) {
    each->disconnect();
  }
  MqttDevice bridge(world, with_status("bridge-2", "home/bridge"));
  bridge.report("home/bridge", online, 0);
  lamp.subscribe();
  door.report("home/door", 2, 0);
  keep_connected(world, {&lamp, &bridge, &door}, seconds(2));
  require(lamp.values["home/door"] == 2, "a persistent session misses QoS 0 after a power cut");
  keep_connected(world, {&lamp, &bridge, &door}, seconds(45));
  require_values(world, {{"home/door", 2}, {"home/plug", offline}, {"home/bridge", online}});
  for (MqttDevice* const each : {&door, &lamp, &bridge}) {
    each->disconnect();
  }
}

// A server dies with a retained message that subscribers have received, but no disk had space for.
void lose_an_unstored_value(TaskWorld& world) {
  MqttDevice door(world, {.id = "door", .is_persistent = false});
  MqttDevice home(world, {.id = "home", .is_persistent = false, .filter = "home/door"});
  const std::uint64_t first = world.random().below(3);
  door.server = &world.nodes()[first];
  home.server = &world.nodes()[(first + 1) % 3];
  home.subscribe();
  door.report("home/door", 1, 1);
  world.inject({FaultKind::full, {0, 1, 2}, {}, 200'000 + draw(world, 1'000'000), 0});
  for (std::uint64_t value = 2, end = 5 + world.random().below(20); value < end; ++value) {
    door.report("home/door", value, 0);
    keep_connected(world, {&door, &home}, milliseconds(100));
  }
  world.inject({FaultKind::crash, {door.server->number()}, {}, 1'000'000, 0});
  door.disconnect();
  keep_connected(world, {&home}, seconds(15));
  require_values(world, home.values);
  home.disconnect();
}

// The servers' clocks disagree, and one is cut off for a few seconds. The later of two reports
// wins on either side, and no will of a living device is published.
void lose_the_routes(TaskWorld& world) {
  Node& apart = world.nodes()[world.random().below(world.nodes().size())];
  MqttSettings settings = with_status("plug", "home/plug");
  settings.filter = "home/command";
  MqttDevice plug(world, settings);
  MqttDevice home(world, {.id = "home", .filter = "home/plug"});
  plug.server = &apart;
  home.server = &world.nodes()[(apart.number() + 1) % world.nodes().size()];
  const auto shift_a_clock = [&] {
    const std::int64_t us = one_in(world, 2) ? 90'000'000 : -90'000'000;
    world.inject(
        {FaultKind::clock, {(one_in(world, 2) ? &apart : home.server)->number()}, {}, us, 0});
  };
  shift_a_clock();  // a gateway sets its own clock when its first client connects
  home.subscribe();
  plug.subscribe();
  plug.report("home/plug", online, 1);
  shift_a_clock();
  world.inject({FaultKind::partition, {apart.number()}, {}, 8'000'000, 0});
  keep_connected(world, {&plug, &home}, milliseconds(4500));
  plug.report("home/a", 1, 0);
  home.report("home/b", 1, 1);
  keep_connected(world, {&plug, &home}, milliseconds(500));
  home.report("home/a", 2, 1);
  keep_connected(world, {&plug, &home}, milliseconds(500));
  plug.report("home/b", 2, 0);
  keep_connected(world, {&plug, &home}, seconds(30));
  require(std::ranges::count(home.delivered, offline) == 0, "a connected device is declared dead");
  require_values(world, {{"home/a", 2}, {"home/b", 2}, {"home/plug", online}});
  plug.disconnect();
  home.disconnect();
}

// A sensor gets no acknowledgement from a server that is cut off. It reports a later value to
// another one and goes to sleep, and its first connection stays half open. A device that moves the
// other way keeps its connection.
void abandon_a_connection(TaskWorld& world) {
  Node& apart = world.nodes()[world.random().below(world.nodes().size())];
  MqttDevice first(world, {.id = "sensor", .is_persistent = false});
  MqttDevice second(world, {.id = "sensor", .is_persistent = false});
  MqttDevice home(world, {.id = "home", .filter = "home/a"});
  first.server = &apart;
  home.server = second.server = &world.nodes()[(apart.number() + 1) % world.nodes().size()];
  home.subscribe();
  home.disconnect();
  MqttDevice moved(world, {.id = "moved", .is_persistent = false});
  moved.server = home.server;
  moved.report("home/b", 1, 1);
  moved.disconnect();
  moved.server = &apart;
  world.inject({FaultKind::partition, {apart.number()}, {}, 12'000'000, 0});
  first.send({"home/a", 1, 1, true});
  moved.send({"home/b", 2, 1, true});
  keep_connected(world, {&first, &moved}, seconds(1));
  second.report("home/a", 2, 1);
  second.disconnect();
  keep_connected(world, {&first, &moved, &home}, seconds(30));
  require(home.values["home/a"] == 2, "an abandoned connection publishes after its successor");
  require_values(world, {{"home/a", 2}, {"home/b", 2}});
  moved.disconnect();
  first.disconnect();
  home.disconnect();
}

// A sensor retains its readings at QoS 0 and disconnects. Its server has read all of that when it
// is told to stop.
void leave_before_a_stop(TaskWorld& world) {
  MqttDevice sensor(world, with_status("sensor", "home/sensor"));
  Node& server = world.nodes()[world.random().below(world.nodes().size())];
  sensor.server = &server;
  sensor.report("home/sensor", online, 1);
  world.wait(seconds(3));
  for (const Node& node : world.nodes()) {
    world.inject({FaultKind::hang, {node.number()}, {}, 150'000 + draw(world, 600'000), 0});
  }
  for (std::uint64_t reading = 1; reading <= 3; ++reading) {
    sensor.send({"home/reading", reading, 0, true});
    world.wait(milliseconds(20));
  }
  sensor.leave();
  world.wait(milliseconds(50));
  const FaultKind kind = one_in(world, 2) ? FaultKind::stop : FaultKind::lame_duck;
  world.inject({kind, {server.number()}, {}, 100'000, 0});
  world.wait(seconds(20));
  world.end_faults();
  require_values(world, {{"home/reading", 3}, {"home/sensor", online}});
}

// A bridge leaves a paused server, and returns to another one with a new client id. A plug reports
// once more and dies.
void leave_a_paused_server(TaskWorld& world) {
  Node& paused = world.nodes()[world.random().below(3)];
  MqttDevice plug(world, with_status("plug", "home/plug"));
  MqttDevice old_bridge(world, with_status("bridge-1", "home/bridge"));
  MqttDevice bridge(world, with_status("bridge-2", "home/bridge"));
  plug.server = old_bridge.server = &paused;
  bridge.server = &world.nodes()[(paused.number() + 1) % 3];
  plug.report("home/plug", online, 1);
  old_bridge.report("home/bridge", online, 1);
  world.inject({FaultKind::freeze, {paused.number()}, {}, 2'500'000 + draw(world, 6'000'000), 0});
  world.wait(milliseconds(500));
  plug.send({"home/plug", online, one_in(world, 2) ? 0U : 1U, true});
  plug.disconnect();
  old_bridge.stay_connected();
  old_bridge.disconnect();
  bridge.report("home/bridge", online, 1);
  keep_connected(world, {&bridge}, seconds(30));
  require_values(world, {{"home/plug", offline}, {"home/bridge", online}});
  bridge.disconnect();
}

// A plug gives up its CONNECT to a paused or isolated server, and connects to another one.
void give_up_a_connect(TaskWorld& world) {
  Node& paused = world.nodes()[world.random().below(3)];
  MqttDevice first(world, with_status("plug", "home/plug"));
  MqttDevice second(world, with_status(one_in(world, 2) ? "plug" : "plug-2", "home/plug"));
  MqttDevice home(world, {.id = "home", .filter = "home/plug"});
  MqttDevice idle(world, {.id = "idle", .is_persistent = false, .filter = "home/plug"});
  first.server = idle.server = &paused;
  second.server = home.server = &world.nodes()[(paused.number() + 1) % 3];
  home.subscribe();
  if (one_in(world, 2)) {
    idle.subscribe();  // its gateway then resumes with a channel and a recent commit index
  }
  const FaultKind kind = one_in(world, 2) ? FaultKind::freeze : FaultKind::partition;
  world.inject({kind, {paused.number()}, {}, 2'500'000 + draw(world, 6'000'000), 0});
  keep_connected(world, {&first, &home}, milliseconds(500));
  first.disconnect();
  second.report("home/plug", online, 1);
  keep_connected(world, {&second, &home}, seconds(30));
  require(std::ranges::count(home.delivered, offline) == 0, "an abandoned CONNECT has an effect");
  idle.disconnect();
  second.disconnect();
  home.disconnect();
}

// A sensor retains readings at QoS 0 until its server notices that it is cut off, or for longer.
void report_into_an_outage(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  MqttDevice home(world, {.id = "home", .filter = "home/reading", .filter_qos = 0});
  sensor.server = home.server = &world.nodes()[world.random().below(3)];
  home.subscribe();
  sensor.report("home/reading", 1, 1);
  world.inject({FaultKind::partition, {home.server->number()}, {}, 8'000'000, 0});
  const std::uint64_t last = one_in(world, 2) ? 6 : 12;
  for (std::uint64_t reading = 2; reading <= last; ++reading) {
    sensor.report("home/reading", reading, 0);
    keep_connected(world, {&sensor, &home}, milliseconds(500));
  }
  keep_connected(world, {&sensor, &home}, seconds(20));
  // The batch that had left, with reading 2, comes again unless the gateway keeps a later value.
  require(std::ranges::count(home.delivered, 3) == 1 &&
              (last == 6 || std::ranges::is_sorted(home.delivered)),
          "a subscriber's readings run backwards");
  require_values(world, {{"home/reading", last}});
  sensor.disconnect();
  home.disconnect();
}

// A server applies its sensor's value only as the next leader, and holds a later one by then.
void inherit_a_value(TaskWorld& world) {
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  sensor.report("home/a", 1, 1);
  sensor.leave();
  world.wait(seconds(3));
  const std::uint32_t leader = world.leader_of("$MQTT_state");
  sensor.server = &world.nodes()[(leader + 1) % 3];
  sensor.report("home/a", 2, 1);
  sensor.report("home/a", 3, 0);
  world.wait(microseconds(draw(world, 2 * world.knobs().disk_us)));
  world.inject({FaultKind::crash, {leader}, {}, 20'000'000, 0});
  world.inject({FaultKind::crash, {(leader + 2) % 3}, {}, 6'000'000, 0});
  keep_connected(world, {&sensor}, seconds(5));
  sensor.report("home/a", 4, 0);
  keep_connected(world, {&sensor}, seconds(25));
  require_values(world, {{"home/a", 4}});
  sensor.disconnect();
}

void limit_the_queue(Scenario& scenario) {
  scenario.knobs.mqtt = 1;
  scenario.knobs.mqtt_queue =
      static_cast<std::int64_t>(5 + RandomStream(scenario.seed, "queue").below(15));
}

void limit_and_discard_new(Scenario& scenario) {
  limit_the_queue(scenario);
  scenario.knobs.mqtt_discards_new = 1;
}

// The servers notice a storage outage at a publish, or only when a leader logs the jump.
void correct_clocks_in_an_outage(TaskWorld& world,
                                 const std::map<std::uint32_t, std::int64_t>& errors) {
  const FaultKind kind = one_in(world, 2) ? FaultKind::outage : FaultKind::partition;
  for (const Node& node : world.nodes()) {
    world.inject({kind, {node.number()}, {}, 9'000'000 + draw(world, 3'000'000), 0});
  }
  if (kind == FaultKind::partition) {
    world.wait(seconds(3));  // until no server leads
  } else if (one_in(world, 2)) {
    world.ask("A.x", "unstored");
  }
  for (const auto& [node, error] : errors) {
    world.wait(milliseconds(draw(world, 1000)));
    world.inject({FaultKind::clock, {node}, {}, error, 0});
  }
  world.wait(seconds(30));
}

// A majority is down and returns with the right time. Only the first server has seen a jump.
void correct_clocks_in_a_reboot(TaskWorld& world,
                                const std::map<std::uint32_t, std::int64_t>& errors) {
  world.inject({FaultKind::power_off, {1}, {}, 8'000'000, 0});
  world.inject({FaultKind::power_off, {2}, {}, 12'000'000, 0});
  world.wait(seconds(3));
  for (const auto& [node, error] : errors) {
    world.inject({FaultKind::clock, {node}, {}, error, 0});
  }
  world.wait(seconds(30));
}

// Some servers boot about a day behind, and NTP corrects them one by one while leaders change.
// Messages and a session from that time last as long as they should (ADR 167).
void boot_with_stale_clocks(TaskWorld& world) {
  constexpr std::int64_t day_us = 86'400'000'000;
  std::map<std::uint32_t, std::int64_t> errors;
  for (const Node& node : world.nodes()) {
    if (!one_in(world, 4)) {
      errors[node.number()] = day_us + draw(world, day_us / 24);
      world.inject({FaultKind::clock, {node.number()}, {}, -errors[node.number()], 0});
    }
  }
  world.create_stream("A", R"(,"max_age":120000000000)");
  store_messages(world, "A.x", 5);
  MqttDevice subscriber(world, {.id = "subscriber", .filter = "queue/#", .is_version_5 = true});
  subscriber.subscribe();
  subscriber.leave();
  MqttDevice publisher(world, {.id = "publisher"});
  publisher.publish(1);
  publisher.leave();
  world.wait(seconds(1));
  if (one_in(world, 3)) {
    correct_clocks_in_an_outage(world, std::exchange(errors, {}));
  } else if (world.nodes().size() == 3 && one_in(world, 2)) {
    correct_clocks_in_a_reboot(world, std::exchange(errors, {}));
  }
  for (const auto& [node, error] : errors) {
    crash_any(world);
    world.wait(seconds(8));
    world.inject({FaultKind::clock, {node}, {}, error, 0});
    world.wait(seconds(6));
  }
  world.restart_all();
  world.wait(seconds(8));
  require(number_in(world.api("STREAM.INFO.A"), "messages") >= 5, "messages expire early");
  subscriber.listen_for(1);
  subscriber.leave();
  world.wait(seconds(125));
  require(number_in(world.api("STREAM.INFO.A"), "messages") == 0, "messages do not expire");
}

}  // namespace

std::vector<Task> mqtt_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_resubscribe", .play = change_subscriptions},
      {.name = "features/mqtt_at_most_once", .play = crash_after_qos_0},
      {.name = "features/mqtt_retained_rest", .play = interrupt_retained_messages},
      {.name = "features/mqtt_power_cut", .play = cut_the_power},
      {.name = "features/stale_boot", .play = boot_with_stale_clocks, .nodes = {3, 3, 3, 1}},
      {.name = "features/mqtt_stop", .play = leave_before_a_stop},
      {.name = "features/mqtt_abandoned", .play = abandon_a_connection, .nodes = {3}},
      {.name = "features/mqtt_paused", .play = leave_a_paused_server, .nodes = {3}},
      {.name = "features/mqtt_given_up", .play = give_up_a_connect, .nodes = {3}},
      {.name = "features/mqtt_outage_readings", .play = report_into_an_outage, .nodes = {3}},
      {.name = "features/mqtt_inherited", .play = inherit_a_value, .nodes = {3}},
      {.name = "features/mqtt_unstored", .play = lose_an_unstored_value, .nodes = {3}},
      {.name = "features/mqtt_lost_routes", .play = lose_the_routes, .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = task.play == interrupt_retained_messages ? limit_the_queue : use_mqtt;
  }
  tasks.push_back(
      {.name = "features/mqtt_queue_old", .play = overflow_a_queue, .configure = limit_the_queue});
  tasks.push_back({.name = "features/mqtt_queue_new",
                   .play = overflow_a_queue,
                   .configure = limit_and_discard_new});
  return tasks;
}

}  // namespace rubus::sim
