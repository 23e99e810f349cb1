// Ordinary traffic without faults, in runs and singly. Every message must arrive once and in order.
// These tasks also train the compiler's profile, so their mix decides what a release optimises.
#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/tasks/mqtt/mqtt_device.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

struct Pace {
  std::uint64_t runs;
  std::uint64_t run_messages;
  std::size_t payload_bytes;
};
constexpr std::array<Pace, 3> paces = {{{60, 256, 128}, {8, 256, 1024}, {600, 1, 100}}};

std::string sensor_subject(std::uint64_t number) {
  return "S.sensor." + number_text(number % 1000);
}

std::string reading(std::uint64_t number, const Pace& pace) {
  std::string payload = number_text(number) + " ";
  payload.resize(pace.payload_bytes, 'r');
  return payload;
}

void require_reading(const Frame& frame, std::uint64_t number) {
  require(frame.payload().starts_with(number_text(number) + " "),
          "message " + number_text(number) + " is missing or out of order");
}

// Like the official clients, it gives each request its own reply subject.
class TrafficClient {
 public:
  TrafficClient(TaskWorld& world, std::size_t node, const std::string& subject = {},
                const std::string& queue = {})
      : world_(world),
        inbox_("_INBOX." + number_text(world.random().next()) + "."),
        connection_(world.stage(), world.nodes()[node % world.nodes().size()], "a client",
                    inbox_ + "*") {
    if (!subject.empty()) {
      connection_.subscribe(subject, queue);
      connection_.flush();
    }
    world.wait(milliseconds(100));  // until the other servers know the subscriptions
  }
  ~TrafficClient() { connection_.close(); }
  TrafficClient(const TrafficClient&) = delete;
  TrafficClient& operator=(const TrafficClient&) = delete;

  LoadConnection& connection() { return connection_; }
  std::string new_inbox() { return inbox_ + number_text(++requests_); }
  void request(const std::string& subject, const std::string& body) {
    connection_.publish(subject, new_inbox(), body);
  }

  // The next message. Flow control is answered on the way.
  Frame next() {
    const Instant deadline = world_.now() + seconds(10);
    while (received_.empty()) {
      require(world_.now() < deadline, "a message does not arrive");
      poll();
    }
    Frame first = std::move(received_.front());
    received_.pop_front();
    return first;
  }
  void drain() {
    while (connection_.is_open() && !connection_.is_drained()) {
      poll();
    }
  }

 private:
  void poll() {
    connection_.flush();
    world_.wait(microseconds(500));
    connection_.read([this](const Frame& frame) {
      if (status_of(frame) != 100) {
        received_.push_back(frame);
      } else if (!frame.reply.empty()) {
        connection_.publish(frame.reply, {}, {});
      }
    });
  }

  TaskWorld& world_;
  std::string inbox_;
  LoadConnection connection_;
  std::uint64_t requests_ = 0;
  std::deque<Frame> received_;
};

// Calls `play` with the first number of each run and the first of the next. Returns the last one.
template <class Play>
std::uint64_t for_each_run(const Play& play) {
  std::uint64_t first = 1;
  for (const Pace& pace : paces) {
    for (std::uint64_t run = 0; run < pace.runs; ++run, first += pace.run_messages) {
      play(first, first + pace.run_messages, pace);
    }
  }
  return first - 1;
}

void core(TaskWorld& world) {
  TrafficClient publisher(world, 0);
  std::deque<TrafficClient> subscribers;
  for (const char* queue : {"", "", "workers"}) {
    subscribers.emplace_back(world, subscribers.size() + 1, "S.>", queue);
    for_each_run([&](std::uint64_t first, std::uint64_t end, const Pace& pace) {
      const bool has_one_subject = one_in(world, 2);
      for (std::uint64_t number = first; number < end; ++number) {
        publisher.connection().publish(sensor_subject(has_one_subject ? first : number), {},
                                       reading(number, pace));
      }
      publisher.drain();
      for (TrafficClient& subscriber : subscribers) {
        for (std::uint64_t number = first; number < end; ++number) {
          require_reading(subscriber.next(), number);
        }
      }
    });
  }
}

void create_consumer(TaskWorld& world, const std::string& name, const std::string& settings) {
  world.api("CONSUMER.CREATE.S." + name,
            R"({"stream_name":"S","config":{"name":")" + name + "\"," + settings + "}}");
}

void require_stored(TrafficClient& publisher, std::uint64_t first, std::uint64_t end) {
  for (std::uint64_t number = first; number < end; ++number) {
    require(number_in(publisher.next().payload(), "seq") == number,
            "message " + number_text(number) + " is not stored in order");
  }
}

void fetch(TrafficClient& worker, const std::string& consumer, std::uint64_t first,
           std::uint64_t end) {
  worker.request("$JS.API.CONSUMER.MSG.NEXT.S." + consumer,
                 R"({"expires":5000000000,"batch":)" + number_text(end - first) + "}");
  std::vector<std::string> acks;
  for (std::uint64_t number = first; number < end; ++number) {
    const Frame frame = worker.next();
    require_reading(frame, number);
    acks.push_back(frame.reply);
  }
  for (const std::string& ack : acks) {
    worker.connection().publish(ack, {}, "+ACK");
  }
}

void replay(TaskWorld& world, std::uint32_t node, std::uint64_t last) {
  TrafficClient reader(world, node, "replay");
  create_consumer(world, "replay",
                  R"("deliver_subject":"replay","ack_policy":"none","flow_control":true,)"
                  R"("idle_heartbeat":5000000000,"mem_storage":true,"num_replicas":1)");
  for (std::uint64_t number = 1; number <= last; ++number) {
    require_reading(reader.next(), number);
  }
}

void streams(TaskWorld& world) {
  const std::string pulled = R"("ack_policy":"explicit","inactive_threshold":600000000000)";
  world.create_stream("S");
  create_consumer(world, "live", pulled);
  const std::uint32_t leader = world.leader_of("S");
  std::array<TrafficClient, 2> publishers = {TrafficClient(world, leader),
                                             TrafficClient(world, leader + 1)};
  TrafficClient worker(world, leader + 2);
  const std::uint64_t last =
      for_each_run([&](std::uint64_t first, std::uint64_t end, const Pace& pace) {
        TrafficClient& publisher = publishers[world.random().below(publishers.size())];
        for (std::uint64_t number = first; number < end; ++number) {
          publisher.request(sensor_subject(number), reading(number, pace));
        }
        require_stored(publisher, first, end);
        fetch(worker, "live", first, end);
      });
  create_consumer(world, "late", pulled);
  create_consumer(world, "keyed", pulled + R"(,"metadata":{"rubus.order_by":"subject"})");
  TrafficClient late_worker(world, leader);
  for (const std::string consumer : {"late", "keyed"}) {
    for (std::uint64_t first = 1; first <= last; first += 256) {
      fetch(late_worker, consumer, first, std::min(first + 256, last + 1));
    }
    late_worker.request("$JS.API.CONSUMER.INFO.S." + consumer, {});
    require(mentions(late_worker.next().payload(), R"("num_ack_pending":0,)"),
            "an acknowledgement is lost");
  }
  replay(world, leader, last);
}

// Sensors take turns, and the workers answer all that they hold at once, except for one message.
void keys(TaskWorld& world) {
  constexpr std::uint64_t sensors = 1000;
  constexpr std::uint64_t turns = 12;
  world.create_stream("S");
  TrafficClient client(world, world.random().below(3));
  for (std::uint64_t first = 1; first <= turns * sensors; first += sensors) {
    for (std::uint64_t number = first; number < first + sensors; ++number) {
      client.request(sensor_subject(number), reading(number, paces[0]));
    }
    require_stored(client, first, first + sensors);
  }
  create_consumer(world, "C", R"("ack_policy":"explicit","metadata":{"rubus.order_by":"subject"})");
  client.request("$JS.API.CONSUMER.MSG.NEXT.S.C", number_text(turns * sensors));
  const std::uint64_t stuck = 1 + world.random().below(turns * sensors);
  std::string stuck_ack;
  for (std::uint64_t turn = 0; turn < turns; ++turn) {
    const Instant began = world.now();
    std::map<std::uint64_t, std::string> acks;
    while (acks.size() < sensors - (stuck_ack.empty() ? 0 : 1)) {
      const Frame frame = client.next();
      const std::uint64_t number = read_delivery(frame.reply).value_or(Delivery()).sequence;
      require((number - 1) / sensors == turn && acks.emplace(number, frame.reply).second &&
                  (number <= stuck || number % sensors != stuck % sensors),
              "message " + number_text(number) + " arrives while its key is blocked");
    }
    require(world.now() - began < seconds(2), "free keys wait although their acks are committed");
    if (const auto kept = acks.extract(stuck)) {
      stuck_ack = kept.mapped();
    }
    for (const auto& [number, ack] : acks) {
      client.connection().publish(ack, {}, "+ACK");
    }
  }
  for (std::uint64_t number = stuck + sensors; number <= turns * sensors; number += sensors) {
    client.connection().publish(stuck_ack, {}, "+ACK");
    const Frame frame = client.next();
    require_reading(frame, number);
    stuck_ack = frame.reply;
  }
}

void bucket(TaskWorld& world) {
  world.create_stream("S", R"(,"max_msgs_per_subject":1)");
  TrafficClient client(world, world.leader_of("S"));
  for_each_run([&](std::uint64_t first, std::uint64_t end, const Pace& pace) {
    const bool has_ids = one_in(world, 3);
    for (std::uint64_t number = first; number < end; ++number) {
      if (has_ids) {
        client.connection().publish_with_id(sensor_subject(number), client.new_inbox(),
                                            number_text(number), reading(number, pace));
      } else {
        client.request(sensor_subject(number), reading(number, pace));
      }
    }
    require_stored(client, first, end);
    for (std::uint64_t number = first; number < end; number += 8) {
      client.request("$JS.API.DIRECT.GET.S." + sensor_subject(number), {});
      require_reading(client.next(), number);
    }
  });
}

void mqtt(TaskWorld& world) {
  constexpr std::uint64_t in_flight = 20;
  constexpr std::uint64_t messages = 6000;
  for (const auto& [qos, is_persistent] : {std::pair(0U, false), {1U, false}, {1U, true}}) {
    const std::string topic = "home/" + number_text(world.random().next());
    MqttDevice publisher(world, {.id = "publisher", .is_persistent = false});
    MqttDevice subscriber(
        world, {.id = topic, .is_persistent = is_persistent, .filter = topic, .filter_qos = qos});
    subscriber.subscribe();
    for (std::uint64_t sent = 0; sent < messages; sent += in_flight) {
      publisher.publish_run({topic, sent, qos, false}, in_flight);
      subscriber.listen_for(sent + in_flight);
    }
    for (std::uint64_t number = 0; number < messages; ++number) {
      require(subscriber.delivered[number] == number, "an MQTT message is out of order");
    }
    publisher.disconnect();
    subscriber.disconnect();
  }
}

// As the server runs with its default configuration.
void configure(Scenario& scenario) {
  Knobs& knobs = scenario.knobs;
  knobs.work_per_step = 0;
  knobs.index_cache = 1;
  knobs.read_bytes = 65'536;
  knobs.write_bytes = 0;
}

}  // namespace

std::vector<Task> traffic_tasks() {
  std::vector<Task> tasks = {{"traffic/core", core},
                             {"traffic/streams", streams},
                             {"traffic/keys", keys},
                             {"traffic/bucket", bucket},
                             {"traffic/mqtt", mqtt}};
  for (Task& task : tasks) {
    task.nodes = {1, 3};
    task.store_mib = 480;
    task.memory_mib = 256;
    task.has_random_faults = false;
    task.configure = configure;
  }
  return tasks;
}

}  // namespace rubus::sim
