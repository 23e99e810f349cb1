// What a user's stream holds of the messages and wills of MQTT clients, and in which order.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

using Numbers = std::vector<std::uint64_t>;

// The payloads on queue.a, in the stream's order.
Numbers read_stream(TaskWorld& world) {
  Numbers numbers;
  const std::uint64_t last = number_in(world.api("STREAM.INFO.queue"), "last_seq");
  for (std::uint64_t sequence = 1; sequence <= last; ++sequence) {
    Frame answer;
    world.eventually(seconds(5), "a stream cannot be read", [&] {
      answer = world.request("$JS.API.DIRECT.GET.queue", "{\"seq\":" + number_text(sequence) + "}");
      return !answer.payload().empty();
    });
    if (mentions(answer.raw, "Nats-Subject: queue.a")) {
      numbers.push_back(token_number(answer.payload(), 0));
    }
  }
  return numbers;
}

std::string to_text(const Numbers& numbers) {
  std::string text;
  for (const std::uint64_t number : numbers) {
    text += " " + number_text(number);
  }
  return text;
}

// After the outage, $MQTT_state may have a leader before the metadata has one.
void publish_through_an_outage(TaskWorld& world) {
  MqttDevice publisher(world, {.id = "publisher"});
  publisher.connect();
  world.create_stream("queue");
  for (std::uint64_t number = 1; number <= 4; ++number) {
    world.inject({FaultKind::outage, {0, 1, 2}, {}, 400'000, 0});
    publisher.publish(number);
    world.end_faults();
    require(number_in(world.api("STREAM.INFO.queue"), "messages") == number,
            "a stream lacks an acknowledged MQTT message");
  }
  publisher.disconnect();
}

// A bridge sends runs of messages at each QoS, and does not wait for acknowledgements.
void mix_qos_levels(TaskWorld& world) {
  MqttDevice bridge(world, {.id = "bridge", .is_persistent = one_in(world, 2)});
  bridge.connect();
  world.create_stream("queue");
  Numbers sent;
  for (int run = 0; run < 20; ++run) {
    // A burst from another client makes the stream queue publishes.
    for (int left = run % 10 == 5 ? 30 : 0; left > 0; --left) {
      world.send({"queue.b", {}, {}, std::string(30'000, 'x')});
    }
    MqttMessage message{"queue/a", 0, static_cast<std::uint32_t>(draw(world, 3)), one_in(world, 4)};
    for (std::int64_t left = 1 + draw(world, one_in(world, 4) ? 40 : 3); left > 0; --left) {
      message.number = sent.emplace_back(sent.size() + 1);
      bridge.send(message);
    }
    world.wait(milliseconds(one_in(world, 2) ? 0 : draw(world, 20)));
  }
  bridge.await_replies();
  world.wait(seconds(2));
  const Numbers stored = read_stream(world);
  require(stored == sent, "a stream loses or reorders MQTT messages:" + to_text(stored));
  bridge.disconnect();
}

// The stream's leader hangs, or its only replica restarts, while the device sends its last messages
// to another server. Returns the third server.
Node& publish_to_an_absent_leader(TaskWorld& world, MqttDevice& device) {
  device.connect();
  device.leave();
  const bool is_replicated = one_in(world, 2);
  world.api("STREAM.CREATE.queue",
            R"({"name":"queue","subjects":["queue.>"],"allow_direct":true,"num_replicas":)" +
                std::string(is_replicated ? "3}" : "1}"));
  const std::uint32_t leader = world.leader_of("queue");
  move_leader(world, "$MQTT_state", (leader + 1) % 3);
  const std::uint32_t side = one_in(world, 2) ? 1 : 2;
  device.server = &world.nodes()[(leader + side) % 3];
  device.publish(1);
  world.inject({is_replicated ? FaultKind::freeze : FaultKind::crash,
                {leader},
                {},
                200'000 + draw(world, 5'000'000),
                0});
  for (std::uint64_t number = 2; number <= 4; ++number) {
    device.send({"queue/a", number, static_cast<std::uint32_t>(1 + draw(world, 2)), false});
    world.wait(milliseconds(draw(world, 100)));
  }
  return world.nodes()[(leader + 3 - side) % 3];
}

// Its server crashes soon after the DISCONNECT, which must not have waited for the stream.
void leave_before_a_crash(TaskWorld& world) {
  constexpr std::uint64_t will = 9;
  MqttDevice device(world, {.id = "device", .is_persistent = false, .will = {"queue/a", will, 1}});
  publish_to_an_absent_leader(world, device);
  device.leave();
  world.wait(milliseconds(800));
  world.inject({FaultKind::crash, {device.server->number()}, {}, 100'000, 0});
  world.wait(seconds(20));
  world.end_faults();
  require(std::ranges::count(read_stream(world), will) == 0, "a will follows a DISCONNECT");
}

// The device dies, or returns to another server. Its will, or its next message, must be the last.
void leave_unacknowledged_messages(TaskWorld& world) {
  constexpr std::uint64_t final_number = 9;
  const bool returns = one_in(world, 2);
  const bool has_will = !returns || one_in(world, 2);
  MqttSettings settings{.id = "device", .is_persistent = false};
  MqttDevice successor(world, settings);
  if (has_will) {
    settings.will = {"queue/a", returns ? 8 : final_number, 1, one_in(world, 2)};
  }
  MqttDevice device(world, settings);
  successor.server = &publish_to_an_absent_leader(world, device);
  if (!returns || (has_will && one_in(world, 2))) {
    device.disconnect();
  }
  if (returns) {
    successor.publish(final_number);
  }
  world.wait(seconds(12));
  world.end_faults();
  const Numbers stored = read_stream(world);
  const auto first_final = std::ranges::find(stored, final_number);
  require(
      first_final != stored.end() &&
          std::ranges::count(first_final, stored.end(), final_number) == stored.end() - first_final,
      "a stream does not end with the will or the new connection:" + to_text(stored));
  device.disconnect();
  successor.disconnect();
}

// The device reconnects while the other servers hang. Its will is stored only after the outage.
void return_during_an_outage(TaskWorld& world) {
  constexpr std::uint64_t returned = 2;
  const MqttSettings settings{
      .id = "device", .is_persistent = one_in(world, 2), .will = {"queue/a", 9, 1, true}};
  MqttDevice device(world, settings);
  MqttDevice successor(world, settings);
  const auto server = static_cast<std::uint32_t>(draw(world, 3));
  device.server = successor.server = &world.nodes()[server];
  device.connect();
  world.create_stream("queue");
  device.report("queue/a", 1, 1);
  world.inject({FaultKind::freeze, {(server + 1) % 3, (server + 2) % 3}, {}, 8'000'000, 0});
  for (int second = 0; second < 5; ++second) {
    world.wait(seconds(1));
    device.stay_connected();
  }
  if (one_in(world, 2)) {
    device.disconnect();
    world.wait(milliseconds(draw(world, 200)));
  }
  successor.send({"queue/a", returned, 0, true});
  for (int second = 0; second < 15; ++second) {
    world.wait(seconds(1));
    successor.stay_connected();
  }
  world.end_faults();
  const Numbers stored = read_stream(world);
  require(stored.back() == returned || std::ranges::count(stored, 9) == 0,
          "a stream ends with the will of a device that has returned:" + to_text(stored));
  device.disconnect();
  successor.disconnect();
}

// Messages wait for a quorum. Those that expire meanwhile reach only the stream, and a retained one
// still removes its predecessor.
void expire_during_an_outage(TaskWorld& world) {
  MqttDevice device(world,
                    {.id = "device", .is_persistent = one_in(world, 2), .is_version_5 = true});
  MqttDevice absent(world, {.id = "absent", .filter = "queue/#"});
  MqttDevice late(world, {.id = "late", .is_persistent = false, .filter = "queue/#"});
  const auto server = static_cast<std::uint32_t>(draw(world, 3));
  device.server = &world.nodes()[server];
  absent.subscribe();
  absent.leave();
  world.create_stream("queue");
  device.report("queue/state", 1, 0);
  device.report("queue/a", 2, 1);
  world.inject({FaultKind::freeze, {(server + 1) % 3, (server + 2) % 3}, {}, 9'000'000, 0});
  for (int second = 0; second < 12; ++second) {
    world.wait(seconds(1));
    device.stay_connected();
    if (second == 3) {
      device.send({"queue/state", 3, 0, true, 4});
      device.send({"queue/a", 4, static_cast<std::uint32_t>(1 + draw(world, 2)), true, 4});
      device.send({"queue/a", 5, 1, false, 600});
    }
  }
  device.await_replies();
  device.leave();
  absent.connect();  // before they would have expired after their storage
  late.subscribe();
  late.listen_until_silence();
  require(late.delivered.empty(), "expired messages are retained:" + to_text(late.delivered));
  absent.listen_until_silence();
  require(absent.delivered == Numbers{2, 5}, "a session receives" + to_text(absent.delivered));
  require(read_stream(world) == Numbers{2, 4, 5}, "a stream lacks an acknowledged message");
  late.disconnect();
  absent.disconnect();
}

// A device loses power before its PUBREL, and numbers its packets from 1 again.
void reuse_a_packet_id(TaskWorld& world) {
  world.create_stream("queue");
  for (std::uint64_t number = 1; number <= 3; ++number) {
    MqttDevice device(world, {.id = "device"});
    device.send({"queue/a", number, 2, false});
    world.wait(seconds(1));
    device.disconnect();
    if (one_in(world, 2)) {
      world.restart_all();
    }
    if (number == 3) {
      device.await_replies();  // a true retransmission
      device.disconnect();
    }
  }
  const Numbers stored = read_stream(world);
  require(stored == Numbers{1, 2, 3}, "under one packet id, a stream gets" + to_text(stored));
}

// A bridge subscribes to what it publishes. Its own values must not return after an outage.
void bridge_through_an_outage(TaskWorld& world) {
  MqttDevice bridge(world, {.id = "bridge",
                            .is_persistent = one_in(world, 2),
                            .filter = "home/#",
                            .filter_qos = 0,
                            .is_version_5 = true,
                            .is_no_local = true});
  MqttDevice panel(world, {.id = "panel", .is_persistent = false, .filter = "home/#"});
  bridge.subscribe();
  panel.subscribe();
  bridge.report("home/before", 1, 1);
  world.inject({FaultKind::hang, {0, 1, 2}, {}, 6'000'000, 0});
  constexpr std::uint64_t last = 20;
  // After so many, the gateway sends every subscriber all retained messages again.
  const std::uint64_t other_topics = one_in(world, 2) ? 1100 : 0;
  const bool is_contested = one_in(world, 2);
  if (is_contested) {
    panel.send({"home/site", 1, 1, true});  // an older value, which arrives after the outage
  }
  for (std::uint64_t number = 2; number < 8 * last; ++number, world.wait(milliseconds(250))) {
    if (number <= last) {
      bridge.send({"home/site", number, 0, true});
      panel.send({"home/hub", number, 0, true});
    }
    for (std::uint64_t topic = 0; number == last && topic < other_topics; ++topic) {
      panel.send({"home/other/" + number_text(topic), 1, 0, true});
    }
    bridge.stay_connected();
    panel.stay_connected();
  }
  require(bridge.values["home/hub"] == last && panel.values["home/site"] == last,
          "a value of an outage does not cross a bridge");
  require(!bridge.values.contains("home/before") &&
              (!bridge.values.contains("home/site") || is_contested),
          "a bridge gets its own retained message back");
  require(bridge.values.emplace("home/site", last).first->second == last,
          "a bridge keeps another client's older value");
  bridge.disconnect();
  panel.disconnect();
}

// Each burst needs seconds to cross a link, while a sensor's readings flow the other way.
void publish_over_slow_links(TaskWorld& world) {
  constexpr std::uint64_t bursts = 5;
  constexpr std::uint64_t burst_size = 200;
  MqttDevice bridge(world, {.id = "bridge", .is_persistent = false, .filter = "home/#"});
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  bridge.server = &world.nodes()[0];
  sensor.server = &world.nodes()[2];
  bridge.subscribe();
  sensor.connect();
  world.create_stream("queue");
  const bool is_stream_remote = one_in(world, 2);
  move_leader(world, "queue", is_stream_remote ? 1 : 0);
  move_leader(world, "$MQTT_state", is_stream_remote ? 0 : 1);
  for (std::uint32_t node = 0; node < 3; ++node) {
    world.stage().network.set_rate(node, (node + 1) % 3, 125'000);
    world.stage().network.add_latency(node, (node + 1) % 3, milliseconds(draw(world, 100)));
  }
  for (std::uint64_t sent = 0; sent < bursts * burst_size;) {
    const Instant start = world.now();
    do {
      bridge.send({"queue/" + std::string(1000, 'a'), ++sent, 1});
    } while (sent % burst_size != 0);
    while (bridge.acknowledged.size() < sent) {
      require(world.now() - start < seconds(6), "repeated batches congest a slow link");
      sensor.send({"home/reading", 1, 1});
      bridge.stay_connected();
      world.wait(milliseconds(20));
    }
  }
  require(number_in(world.api("STREAM.INFO.queue"), "messages") == bursts * burst_size,
          "a slow link loses or repeats messages");
  world.wait(seconds(3));  // for the followers
  bridge.disconnect();
  sensor.disconnect();
}

// No queue holds the messages of a clean member, but QoS 2 makes the log record their batches.
void share_across_step_downs(TaskWorld& world) {
  MqttDevice member(world, {.id = "member", .is_persistent = false, .filter = "$share/g/queue/#"});
  MqttDevice sensor(world, {.id = "sensor", .is_persistent = false});
  member.subscribe();
  constexpr std::uint64_t count = 400;
  for (std::uint64_t number = 1; number <= count; ++number) {
    sensor.send({"queue/a", number, 2});
    if (number % 80 == 40) {
      world.send({"$JS.API.STREAM.LEADER.STEPDOWN.$MQTT_state", "ignored", "", ""});
    }
    member.stay_connected();
    world.wait(milliseconds(10));
  }
  sensor.await_replies();
  member.listen_until_silence();
  require(member.delivered.size() == count,
          "a step-down loses or repeats the messages of a shared subscription: " +
              number_text(member.delivered.size()));
  sensor.disconnect();
  member.disconnect();
}

}  // namespace

std::vector<Task> mqtt_stream_tasks() {
  std::vector<Task> tasks = {
      {.name = "features/mqtt_stream_outage", .play = publish_through_an_outage, .nodes = {3}},
      {.name = "features/mqtt_stream_order", .play = mix_qos_levels, .store_mib = 16},
      {.name = "features/mqtt_stream_disconnect", .play = leave_before_a_crash, .nodes = {3}},
      {.name = "features/mqtt_stream_return", .play = return_during_an_outage, .nodes = {3}},
      {.name = "features/mqtt_stream_expiry", .play = expire_during_an_outage, .nodes = {3}},
      {.name = "features/mqtt_stream_slow_links",
       .play = publish_over_slow_links,
       .nodes = {3},
       .store_mib = 64},
      {.name = "features/mqtt_shared_step_downs", .play = share_across_step_downs, .nodes = {3}},
      {.name = "features/mqtt_reused_packet_id", .play = reuse_a_packet_id, .nodes = {3, 1}},
      {.name = "features/mqtt_bridge_echo", .play = bridge_through_an_outage, .nodes = {3}},
      {.name = "features/mqtt_stream_handover",
       .play = leave_unacknowledged_messages,
       .nodes = {3}},
  };
  for (Task& task : tasks) {
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) { scenario.knobs.mqtt = 1; };
  }
  return tasks;
}

}  // namespace rubus::sim
