// The limit on the queue of an MQTT session, with both values of `discard`.
#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/mqtt_client.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// An MQTT client that goes to another node after a disconnect or a silence.
class MqttDevice {
 public:
  MqttDevice(TaskWorld& world, MqttSettings settings)
      : world_(world), client_(std::move(settings)) {}

  void subscribe() {
    run_until("an MQTT client cannot subscribe",
              [this] { return client_.is_connected() && client_.is_subscribed(); });
  }

  // Returns when the server has acknowledged or refused the message.
  void publish(std::uint64_t number) {
    run_until("an MQTT client cannot connect", [this] { return client_.is_connected(); });
    client_.publish({"queue/a", number, 2, false});
    run_until("an MQTT publish gets no response", [this] { return client_.in_flight() == 0; });
  }

  void listen_until_silence() {
    run_until("an MQTT queue does not end",
              [this] { return client_.is_connected() && world_.now() > heard_at_ + seconds(2); });
  }

  void disconnect() {
    if (wire_->ends[0].has_socket) {
      world_.stage().network.close_socket(*wire_, 0);
    }
    wire_ = nullptr;
    client_.on_connection_lost();
  }

  std::vector<std::uint64_t> acknowledged;
  std::vector<std::uint64_t> delivered;

 private:
  void run_until(const char* failure, const std::function<bool()>& is_done) {
    world_.eventually(seconds(30), failure, [&] {
      for (int turn = 0; turn < 10 && !is_done(); ++turn) {
        poll();
        world_.wait(milliseconds(5));
      }
      return is_done();
    });
  }

  void poll() {
    Stage& stage = world_.stage();
    if (wire_ == nullptr) {
      Node& node = world_.nodes()[world_.random().below(world_.nodes().size())];
      if (!node.is_listening()) {
        return;
      }
      wire_ = &connect_workload(stage, node, ConnectionKind::mqtt);
      heard_at_ = stage.now;
      client_.connect();
    }
    Pipe& pipe = wire_->to(0);
    while (wire_->ends[0].has_socket && pipe.has_arrived()) {
      take(client_.receive(pipe.take(pipe.arrived_bytes())));
      stage.network.on_space(*wire_, 1);
    }
    if (!wire_->ends[0].has_socket || pipe.is_at_end() || stage.now > heard_at_ + seconds(4)) {
      disconnect();
      return;
    }
    client_.unsent().erase(0, wire_->from(0).send(stage.now, client_.unsent()));
    stage.network.arm(*wire_);
  }

  void take(const MqttEvents& events) {
    require(events.violation.empty(), client_.settings().id + " " + events.violation);
    heard_at_ = world_.now();
    for (const MqttMessage& message : events.acknowledged) {
      acknowledged.push_back(message.number);
    }
    for (const MqttMessage& message : events.delivered) {
      delivered.push_back(message.number);
    }
  }

  TaskWorld& world_;
  MqttClient client_;
  Wire* wire_ = nullptr;
  Instant heard_at_;
};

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

void limit_the_queue(Scenario& scenario) {
  scenario.knobs.mqtt = 1;
  scenario.knobs.mqtt_queue =
      static_cast<std::int64_t>(5 + RandomStream(scenario.seed, "queue").below(15));
}

void limit_and_discard_new(Scenario& scenario) {
  limit_the_queue(scenario);
  scenario.knobs.mqtt_discards_new = 1;
}

}  // namespace

std::vector<Task> mqtt_tasks() {
  return {
      {.name = "features/mqtt_queue_old", .play = overflow_a_queue, .configure = limit_the_queue},
      {.name = "features/mqtt_queue_new",
       .play = overflow_a_queue,
       .configure = limit_and_discard_new},
  };
}

}  // namespace rubus::sim
