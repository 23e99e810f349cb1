// Large things other than a stream's history: tables of streams, consumers, MQTT sessions and
// subscriptions, monitoring pages that list them, and single messages.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/mqtt_client.h"
#include "sim/tasks/aged_cluster.h"

namespace rubus::sim {
namespace {

// Sends the requests 0 to `count` - 1, a few at a time, and requires that each succeeds.
void request_many(AgedCluster& cluster, std::uint64_t count,
                  const std::function<std::string(std::uint64_t)>& ask) {
  constexpr std::uint64_t in_flight_max = 10;
  for (std::uint64_t number = 0; number < count;) {
    std::vector<std::string> inboxes;
    while (number < count && inboxes.size() < in_flight_max) {
      inboxes.push_back(ask(number++));
    }
    for (const std::string& inbox : inboxes) {
      cluster.answer(inbox);
    }
  }
}

// Each device subscribes with a persistent session and leaves.
void leave_mqtt_sessions(AgedCluster& cluster, std::uint64_t count) {
  constexpr std::uint64_t at_once = 50;
  struct Device {
    MqttClient client;
    Wire* wire;
  };
  TaskWorld& world = cluster.world();
  const auto exchange = [&world](Device& device) {
    if (Pipe& pipe = device.wire->to(0); pipe.has_arrived()) {
      device.client.receive(pipe.take(pipe.arrived_bytes()));
    }
    std::string& unsent = device.client.unsent();
    unsent.erase(0, device.wire->from(0).send(world.now(), unsent));
    world.stage().network.arm(*device.wire);
    return device.client.is_subscribed();
  };
  for (std::uint64_t number = 0; number < count;) {
    std::vector<Device> devices;
    for (; number < count && devices.size() < at_once; ++number) {
      const std::string id = "device-" + number_text(number);
      devices.push_back(
          {MqttClient({.id = id, .filter = "building/devices/" + id + "/commands/#"}),
           &connect_workload(world.stage(), world.nodes()[number % 3], ConnectionKind::mqtt)});
      devices.back().client.connect();
    }
    cluster.wait_until("an MQTT client cannot subscribe", [&] {
      return std::ranges::count_if(devices, exchange) == std::ssize(devices);
    });
    for (const Device& device : devices) {
      world.stage().network.close_socket(*device.wire, 0);
    }
  }
}

void read_monitoring_pages(AgedCluster& cluster, std::uint64_t streams) {
  Node& node = cluster.world().nodes()[cluster.world().leader_of("A")];
  for (const std::string path :
       {"/jsz?streams=true&consumers=true&config=true", "/metrics", "/raftz", "/subsz?subs=true",
        "/connz?subs=true", "/healthz", "/varz", "/jsz", "/accountz?acc=$G", "/accstatz"}) {
    cluster.begin("the page " + path);
    cluster.check(!cluster.world().monitor(node, path).empty(), "it gets no answer");
  }
  cluster.begin("the lists of streams and consumers");
  cluster.check(number_in(cluster.api("STREAM.LIST"), "total") >= streams, "streams are missing");
  cluster.api("CONSUMER.LIST.A");
}

// `settings` as for AgedCluster::stream_request().
void configure_streams(AgedCluster& cluster, std::uint64_t count, const std::string& verb,
                       const std::string& settings) {
  request_many(cluster, count, [&](std::uint64_t number) {
    const std::string name = "S" + number_text(number);
    return cluster.ask("$JS.API.STREAM." + verb + "." + name,
                       AgedCluster::stream_request(name, settings));
  });
}

// It has no limit of pending messages.
std::string ask_for_worker(AgedCluster& cluster, const std::string& name, Duration ack_wait) {
  return cluster.ask_for_consumer("A", name,
                                  R"("durable_name":")" + name +
                                      R"(","ack_policy":"explicit","max_ack_pending":-1,)" +
                                      R"("ack_wait":)" + std::to_string(ack_wait.nanoseconds));
}

void pull_without_acks(AgedCluster& cluster, const std::string& name, std::uint64_t count) {
  std::uint64_t pulled = cluster.messages(name).size();
  for (const std::uint64_t end = pulled + count; pulled < end;) {
    const std::uint64_t batch = std::min<std::uint64_t>(1000, end - pulled);
    pulled += batch;
    cluster.ask("$JS.API.CONSUMER.MSG.NEXT.A." + name, number_text(batch));
    cluster.wait_until("a consumer does not deliver",
                       [&] { return cluster.messages(name).size() >= pulled; });
  }
}

void require_pending(AgedCluster& cluster, const std::string& name, std::uint64_t count) {
  cluster.check(number_in(cluster.api("CONSUMER.INFO.A." + name), "num_ack_pending") == count,
                "a consumer has the wrong number of pending messages");
}

void grow_tables(TaskWorld& world) {
  constexpr std::uint64_t consumers_max = 999;  // a stream takes 1,000 by default
  AgedCluster cluster(world);
  const std::uint64_t streams = cluster.readings() / 500;
  const std::uint64_t consumers = std::min<std::uint64_t>(cluster.readings() / 200, consumers_max);
  const std::uint64_t unacknowledged = cluster.readings() / 4;
  cluster.store_readings();
  cluster.begin("the creation of streams");
  configure_streams(cluster, streams, "CREATE", "");
  cluster.begin("the creation of consumers");
  request_many(cluster, consumers, [&cluster](std::uint64_t number) {
    const std::string name = "C" + number_text(number);
    return cluster.ask_for_consumer("A", name,
                                    R"("durable_name":")" + name + R"(","filter_subject":")" +
                                        ReadingModel::Filter::device(number).subject() + "\"");
  });
  cluster.begin("deliveries that are not acknowledged");
  cluster.answer(ask_for_worker(cluster, "W", seconds(3600)));
  pull_without_acks(cluster, "W", unacknowledged);
  cluster.begin("the creation of MQTT sessions");
  leave_mqtt_sessions(cluster, cluster.readings() / 50);
  cluster.cause_checkpoints();
  read_monitoring_pages(cluster, streams);
  cluster.restart_somehow();
  require_pending(cluster, "W", unacknowledged);
  cluster.check(number_in(cluster.api("CONSUMER.NAMES.A"), "total") == consumers + 1,
                "consumers are missing");
  cluster.check(number_in(cluster.api("STREAM.NAMES"), "total") >= streams, "streams are missing");
}

void keep_many_pending(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t count = cluster.readings() / 2;
  cluster.store_readings();
  cluster.begin("deliveries that are not acknowledged");
  cluster.answer(ask_for_worker(cluster, "W", seconds(3600)));
  pull_without_acks(cluster, "W", count);
  cluster.cause_checkpoints();
  cluster.restart_somehow();
  require_pending(cluster, "W", count);
  cluster.begin("the timeout of all deliveries");
  cluster.answer(ask_for_worker(cluster, "W", seconds(1)));
  world.wait(seconds(3));
  cluster.answer(ask_for_worker(cluster, "W", seconds(3600)));
  pull_without_acks(cluster, "W", count);
  for (std::uint64_t at = 0; at < count; ++at) {
    cluster.check(cluster.messages("W")[count + at].payload() == number_text(at + 1),
                  "a redelivery is missing or out of order");
  }
  cluster.begin("the deletion of the consumer");
  cluster.api("CONSUMER.DELETE.A.W");
  cluster.cause_checkpoints();
}

void keep_many_consumers(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t pending_each = 1 + cluster.readings() / 2000;
  const std::uint64_t consumers = std::min<std::uint64_t>(cluster.readings() / 200, 1000);
  const auto name = [](std::uint64_t number) { return "C" + number_text(number); };
  cluster.begin("the creation of consumers");
  cluster.store(pending_each, [](std::uint64_t /*number*/) {
    return AgedCluster::Message{"A.job", ""};
  });
  request_many(cluster, consumers, [&](std::uint64_t number) {
    return ask_for_worker(cluster, name(number), seconds(3600));
  });
  cluster.begin("deliveries that are not acknowledged");
  for (std::uint64_t number = 0; number < consumers; ++number) {
    pull_without_acks(cluster, name(number), pending_each);
  }
  cluster.cause_checkpoints();
  cluster.begin("a step-down");
  cluster.api("STREAM.LEADER.STEPDOWN.A");
  world.wait(seconds(2));
  cluster.restart_somehow();
  for (std::uint64_t number = 0; number < consumers; number += 1 + consumers / 20) {
    require_pending(cluster, name(number), pending_each);
  }
  cluster.begin("a burst that every consumer counts");
  cluster.store(2 * consumers, [](std::uint64_t /*number*/) {
    return AgedCluster::Message{"A.job", ""};
  });
  cluster.begin("the deletion of the stream");
  cluster.api("STREAM.DELETE.A");
  cluster.cause_checkpoints();
}

void miss_updates(AgedCluster& cluster, std::uint32_t node, std::uint64_t streams) {
  TaskWorld& world = cluster.world();
  cluster.survive("the absence of a server", [&] {
    world.nodes()[node].end(false);
    world.wait(seconds(3));
    for (std::uint64_t number = 0; number < streams; ++number) {
      const std::string name = "S" + number_text(number);
      world.api("STREAM.UPDATE." + name, AgedCluster::stream_request(name, R"(,"max_msgs":9)"));
    }
    cluster.begin("a catch-up with the metadata");
    world.nodes()[node].start_later(0);
  });
}

// Every server has a replica of each.
void keep_many_streams(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t streams = cluster.readings() / 500;
  cluster.begin("the creation of streams");
  configure_streams(cluster, streams, "CREATE", "");
  read_monitoring_pages(cluster, streams);
  miss_updates(cluster, static_cast<std::uint32_t>(cluster.below(3)), streams * 2 / 5);
  cluster.restart_somehow();
  cluster.check(number_in(cluster.api("STREAM.NAMES"), "total") == streams + 1,
                "streams are missing");
}

// The snapshot takes 20 s, in which the metadata changes more than a checkpoint interval holds.
void send_metadata_slowly(TaskWorld& world) {
  constexpr std::uint64_t streams = 100;
  constexpr std::int64_t bytes_per_second = 100'000;
  AgedCluster cluster(world);
  std::uint64_t updates = 0;
  const auto update = [&] {
    world.api("STREAM.UPDATE.A",
              AgedCluster::stream_request("A", R"(,"max_msgs":)" + number_text(++updates)));
  };
  cluster.survive("a slow snapshot of the metadata", [&] {
    Node& absent = world.nodes()[2];
    absent.end(false);
    world.wait(seconds(3));
    for (std::uint64_t number = 0; number < streams; ++number) {
      const std::string name = "S" + number_text(number);
      world.api("STREAM.CREATE." + name, R"({"name":")" + name + R"(","metadata":{"note":")" +
                                             std::string(20'000, 'n') + "\"}}");
    }
    while (updates < 700) {
      update();
    }
    for (const std::uint32_t other : {0U, 1U}) {
      world.stage().network.set_rate(other, absent.number(), bytes_per_second);
    }
    absent.start_later(0);
    const Instant end = world.now() + seconds(90);
    while (updates % 20 != 19 ||
           !mentions(world.monitor(absent, "/healthz?js-meta-only=true"), R"("ok")")) {
      cluster.check(world.now() < end, "the server never catches up");
      const Instant next = world.now() + milliseconds(40);
      update();
      world.wait(std::max(next, world.now()) - world.now());
    }
  });
}

// On four servers. One misses an update of every stream, one is evacuated, and one then hands over
// a third of the streams.
void move_streams(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t streams = cluster.readings() / 500;
  cluster.begin("the creation of streams");
  configure_streams(cluster, streams, "CREATE", "");
  const auto first = static_cast<std::uint32_t>(cluster.below(4));
  miss_updates(cluster, first, streams / 2);
  const std::uint32_t emptied = (first + 1) % 4;
  cluster.begin("the evacuation of node " + number_text(emptied));
  cluster.excuse(emptied);
  world.api("SERVER.EVACUATE", R"({"peer":"node)" + number_text(emptied) + "\"}",
            TaskWorld::operator_client);
  cluster.wait_until("replicas stay on the server", [&] {
    world.wait(milliseconds(500));
    return mentions(world.monitor(world.nodes()[emptied], "/jsz"), R"("streams": 0,)");
  });
  cluster.restart_gracefully((first + 2) % 4);
  cluster.check(number_in(cluster.api("STREAM.NAMES"), "total") == streams + 1,
                "streams are missing");
}

// A client with a subscription for every tenth reading: most literal, some with a wildcard, and
// some in a queue group.
class Dashboard {
 public:
  Dashboard(AgedCluster& cluster, std::uint32_t node)
      : cluster_(cluster),
        name_("node" + number_text(node)),
        count_(cluster.readings() / 10),
        connection_(cluster.world().stage(), cluster.world().nodes()[node], "a dashboard", "idle") {
    for (std::uint64_t number = 0; number < count_; ++number) {
      connection_.subscribe(subject(number, number % 10 == 1 ? "*" : "x"),
                            number % 10 == 2 ? "workers" : "");
    }
  }

  void close() { connection_.close(); }
  // Waits until requests from every server reach a sample of the subscriptions, or once it is
  // closed, until they all get "no responders".
  void require_interest() {
    TaskWorld& world = cluster_.world();
    for (Node& node : world.nodes()) {
      LoadConnection sender(world.stage(), node, "a sender", "status." + name_);
      cluster_.wait_until(
          "node " + number_text(node.number()) + " has the wrong interest of " + name_,
          [&] { return probe(sender); });
      sender.close();
    }
  }

 private:
  std::string subject(std::uint64_t number, std::string_view last) const {
    return "panel." + name_ + "." + number_text(number) + "." + std::string(last);
  }

  bool probe(LoadConnection& sender) {
    constexpr std::uint64_t probes = 30;
    for (std::uint64_t probe = 0; probe < probes; ++probe) {
      sender.publish(subject(cluster_.below(count_), "x"), "status." + name_, "");
    }
    sender.flush();
    cluster_.world().wait(milliseconds(300));
    std::uint64_t delivered = 0;
    std::uint64_t refused = 0;
    sender.read([&refused](const Frame& /*status*/) { ++refused; });
    if (connection_.is_open()) {
      connection_.read([&delivered](const Frame& /*request*/) { ++delivered; });
    }
    return (connection_.is_open() ? delivered : refused) == probes;
  }

  AgedCluster& cluster_;
  const std::string name_;
  const std::uint64_t count_;
  LoadConnection connection_;
};

// The fourth server is a leaf node.
void churn_subscriptions(TaskWorld& world) {
  constexpr std::uint32_t leaf = 3;
  AgedCluster cluster(world);
  const auto hub = static_cast<std::uint32_t>(cluster.below(leaf));
  cluster.begin("many subscriptions");
  Dashboard at_hub(cluster, hub);
  at_hub.require_interest();
  Dashboard at_leaf(cluster, leaf);
  at_leaf.require_interest();
  cluster.survive("new routes and a new leaf connection", [&] {
    for (std::uint32_t node = 0; node < leaf; ++node) {
      world.inject({FaultKind::cut, {node, leaf}, {}, 1000, 0});
    }
    world.inject({FaultKind::cut, {hub, (hub + 1) % leaf}, {}, 1000, 0});
  });
  at_hub.require_interest();
  at_leaf.require_interest();
  cluster.begin("the close of clients with many subscriptions");
  at_hub.close();
  at_leaf.close();
  at_hub.require_interest();
  at_leaf.require_interest();
}

void add_leaf_node(Scenario& scenario) {
  scenario.knobs.leaf = 1;
  for (ScenarioNode& node : scenario.nodes) {
    node.routes.pop_back();
  }
  scenario.nodes.back().routes.clear();
}

constexpr std::int64_t large_payload_bytes = 8'000'000;

// At the metered default, one of them occupies a link for longer than an election timeout.
void store_large_messages(TaskWorld& world) {
  AgedCluster cluster(world);
  cluster.api("STREAM.CREATE.L", AgedCluster::stream_request("L", ""));
  cluster.begin("large messages");
  constexpr std::uint64_t count = 4;
  std::string payload(std::min<std::uint64_t>(40 * cluster.readings(), large_payload_bytes), '\0');
  std::ranges::generate(payload, [&cluster] { return static_cast<char>(cluster.below(256)); });
  cluster.store(count, [&payload](std::uint64_t number) {
    return AgedCluster::Message{"L." + number_text(number), payload};
  });
  cluster.restart_somehow();
  cluster.begin("reads of large messages");
  for (std::uint64_t sequence = 1; sequence <= count; ++sequence) {
    const std::string inbox =
        cluster.ask("$JS.API.DIRECT.GET.L", R"({"seq":)" + number_text(sequence) + "}");
    cluster.wait_until("a get has no answer", [&] { return !cluster.messages(inbox).empty(); });
    cluster.check(cluster.messages(inbox).front().payload() == payload, "a message has changed");
  }
}

}  // namespace

std::vector<Task> aged_table_tasks() {
  return on_small_pods({
      {.name = "aged/tables",
       .play = grow_tables,
       .configure = [](Scenario& scenario) { scenario.knobs.mqtt = 1; }},
      {.name = "aged/pending", .play = keep_many_pending},
      {.name = "aged/consumers", .play = keep_many_consumers},
      {.name = "aged/streams", .play = keep_many_streams},
      {.name = "aged/slow_metadata", .play = send_metadata_slowly},
      {.name = "aged/moves", .play = move_streams, .nodes = {4}},
      {.name = "aged/subscriptions",
       .play = churn_subscriptions,
       .nodes = {4},
       .configure = add_leaf_node},
      {.name = "aged/large_messages",
       .play = store_large_messages,
       .configure = [](Scenario& scenario) { scenario.knobs.max_payload = large_payload_bytes; }},
  });
}

}  // namespace rubus::sim
