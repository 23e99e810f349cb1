// A leader is silent for long enough to be replaced, but not for long enough to lose its routes.
// See ADRs 121 and 187.
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// A publisher on each node, which waits for nothing and repeats nothing.
class AsyncPublishers {
 public:
  explicit AsyncPublishers(TaskWorld& world) : world_(world) {
    for (Node& node : world.nodes()) {
      const std::string name = "async" + number_text(node.number());
      connections_.emplace_back(world.stage(), node, name, name + ".*");
    }
    world.wait(milliseconds(200));
  }

  void publish_for(Duration time, std::uint64_t burst) {
    for (const Instant end = world_.now() + time; world_.now() < end;) {
      for (std::size_t at = 0; at < connections_.size(); ++at) {
        for (std::uint64_t count = 0; count < burst && connections_[at].has_capacity(); ++count) {
          publish(at);
        }
        connections_[at].flush();
      }
      world_.wait(milliseconds(5 + draw(world_, 40)));
      read();
    }
  }

  void require_one_answer_each() {
    for (const Instant end = world_.now() + seconds(15); !waiting_.empty() && world_.now() < end;) {
      for (LoadConnection& each : connections_) {
        each.flush();
      }
      world_.wait(milliseconds(50));
      read();
    }
    require(waiting_.empty(), number_text(waiting_.size()) + " publishes got no answer, such as " +
                                  (waiting_.empty() ? "" : *waiting_.begin()));
    for (LoadConnection& each : connections_) {
      each.close();
    }
  }

  std::uint64_t stored() const { return sequences_.size(); }

 private:
  // Duplicates and rollups write fewer and more entries than one.
  void publish(std::size_t at) {
    const std::string reply = "async" + number_text(at) + "." + number_text(++sent_);
    waiting_.insert(reply);
    if (one_in(world_, 8)) {
      connections_[at].publish_with_id("S.a", reply, number_text(sent_ / 64), reply);
    } else if (one_in(world_, 16)) {
      connections_[at].publish_with_headers("S.b", reply, "Nats-Rollup: sub\r\n", reply);
    } else {
      connections_[at].publish("S.a", reply, reply);
    }
  }

  void read() {
    for (LoadConnection& each : connections_) {
      each.read([this](const Frame& frame) {
        require(waiting_.erase(frame.subject) == 1, frame.subject + " got a second answer");
        const std::uint64_t sequence = number_in(frame.payload(), "seq");
        require(sequence != 0 || mentions(frame.raw, "NATS/1.0 503"), frame.raw);
        if (sequence != 0 && !mentions(frame.payload(), "duplicate")) {
          require(sequences_.insert(sequence).second, "two acks name one sequence: " + frame.raw);
        }
      });
    }
  }

  TaskWorld& world_;
  std::deque<LoadConnection> connections_;
  std::set<std::string> waiting_;  // reply subjects
  std::set<std::uint64_t> sequences_;
  std::uint64_t sent_ = 0;
};

void silence(TaskWorld& world, std::uint32_t leader, std::int64_t time_us, bool is_paused) {
  world.inject({is_paused ? FaultKind::freeze : FaultKind::partition, {leader}, {}, time_us, 0});
}

// Returns the successor, at some point of a transfer over slow links.
std::uint32_t step_down(TaskWorld& world, std::uint32_t leader, AsyncPublishers& publishers) {
  const auto successor = static_cast<std::uint32_t>((leader + 1) % world.nodes().size());
  for (const Node& node : world.nodes()) {
    world.inject({FaultKind::slow, {successor, node.number()}, {}, 400'000, 20'000});
  }
  world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
            R"({"placement":{"preferred":"node)" + number_text(successor) + "\"}}");
  publishers.publish_for(milliseconds(100 + draw(world, 150)), 1);
  return successor;
}

void publish_through_a_hiccup(TaskWorld& world) {
  world.create_stream("S", R"(,"allow_rollup_hdrs":true)");
  wait_for_replicas(world, "S");
  const std::uint32_t leader = world.leader_of("S");
  AsyncPublishers publishers(world);
  const std::uint64_t burst = one_in(world, 4) ? 20 : 1;
  if (!one_in(world, 4)) {  // or else the first entry after the election is lost
    publishers.publish_for(milliseconds(100 + draw(world, 300)), burst);
  }
  const std::int64_t time_us = 600'000 + draw(world, 2'200'000);
  if (one_in(world, 3)) {  // the relays release what they hold to a successor that pauses
    world.inject({FaultKind::freeze, {step_down(world, leader, publishers)}, {}, time_us, 0});
  } else {
    silence(world, leader, time_us, one_in(world, 2));
  }
  publishers.publish_for(microseconds(time_us) + milliseconds(500), burst);
  publishers.require_one_answer_each();
  world.end_faults();
  const std::uint64_t last = number_in(world.api("STREAM.INFO.S"), "last_seq");
  require(last == publishers.stored(), "the stream took " + number_text(last) +
                                           " messages, but acknowledged " +
                                           number_text(publishers.stored()));
}

// Sends the requests evenly over `time`. Each must get one answer that is no error.
void require_answers(TaskWorld& world, LoadConnection& client,
                     const std::vector<std::string>& subjects, Duration time) {
  std::map<std::string, std::string> waiting;  // by reply subject
  for (const std::string& subject : subjects) {
    const std::string reply = "client." + number_text(waiting.size());
    waiting[reply] = subject;
    client.publish(subject, reply, {});
    client.flush();
    world.wait(time / std::ssize(subjects));
  }
  world.wait(seconds(5));
  client.read([&waiting](const Frame& frame) {
    require(!mentions(frame.raw, "NATS/1.0 ") && !mentions(frame.payload(), "error"), frame.raw);
    require(waiting.erase(frame.subject) == 1, frame.subject + " got a second answer");
  });
  require(waiting.empty(), number_text(waiting.size()) + " requests got no answer, such as " +
                               (waiting.empty() ? "" : waiting.begin()->second));
  client.close();
}

void acknowledge_through_a_hiccup(TaskWorld& world) {
  constexpr std::size_t jobs = 40;
  world.create_stream("S");
  store_messages(world, "S.a", jobs);
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
  wait_for_replicas(world, "S");
  const std::uint32_t leader = world.leader_of("S");
  Node& home = world.nodes()[(leader + 1 + world.random().below(2)) % world.nodes().size()];
  LoadConnection worker(world.stage(), home, "client", "client.*");
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "client.pull", number_text(jobs));
  worker.flush();
  world.wait(seconds(2));
  const bool is_paused = one_in(world, 2);
  std::vector<std::string> requests;
  worker.read([&requests](const Frame& frame) { requests.push_back(frame.reply); });
  require(requests.size() == jobs, "the worker has not got all jobs");
  for (std::size_t count = 0; !is_paused && count < jobs; ++count) {  // a paused leader fails reads
    requests.emplace(requests.begin() + draw(world, requests.size()),
                     one_in(world, 2) ? "$JS.API.CONSUMER.INFO.S.C" : "$JS.API.DIRECT.GET.S.S.a");
  }
  const std::int64_t time_us = 600'000 + draw(world, 2'200'000);
  LoadConnection sensor(
      world.stage(), world.nodes()[(leader + 1 + world.random().below(2)) % world.nodes().size()],
      "sensor", "unused");
  world.wait(milliseconds(100));
  silence(world, leader, time_us, is_paused);
  sensor.publish("S.a", {}, "reading");  // the leader may read this route first, with its notices
  sensor.flush();
  world.wait(milliseconds(10));
  require_answers(world, worker, requests, microseconds(time_us));
  sensor.close();
  world.end_faults();
  const std::string info = world.api("CONSUMER.INFO.S.C");
  require(number_in(info, "num_ack_pending") == 0, "acks were lost: " + info);
}

// The leader checks its leadership after this pause, but keeps it. The publish fits only after the
// ack.
void keep_the_order_through_a_pause(TaskWorld& world) {
  world.create_stream("S", R"(,"retention":"workqueue","max_msgs":1,"discard":"new")");
  store_messages(world, "S.a", 1);
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
  wait_for_replicas(world, "S");
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection worker(world.stage(), world.nodes()[(leader + 1) % 3], "client", "client.*");
  const std::string ack = world.request("$JS.API.CONSUMER.MSG.NEXT.S.C", "1").reply;
  world.wait(seconds(2));
  world.inject({FaultKind::freeze, {leader}, {}, 510'000, 0});
  require_answers(world, worker, {ack, "S.a"}, milliseconds(100));
}

// The pause closes the follower's replication connections, but no route.
void upload_through_a_paused_follower(TaskWorld& world) {
  world.api("STREAM.CREATE.S", R"({"name":"S","subjects":["$O.S.>"],"num_replicas":3})");
  wait_for_replicas(world, "S");
  const auto follower = static_cast<std::uint32_t>((world.leader_of("S") + 1) % 3);
  LoadConnection uploader(world.stage(), world.nodes()[follower], "client", "client.*");
  world.wait(milliseconds(200));
  const std::int64_t time_us = 1'700'000 + draw(world, 1'500'000);
  world.inject({FaultKind::freeze, {follower}, {}, time_us, 0});
  require_answers(world, uploader, std::vector<std::string>(50, "$O.S.C.upload"),
                  microseconds(time_us) + milliseconds(500));
}

}  // namespace

std::vector<Task> hiccup_tasks() {
  return {{.name = "outages/hiccup",
           .play = publish_through_a_hiccup,
           .nodes = {3, 3, 5},
           .store_mib = 1024,  // or the former leader would often need a snapshot
           .has_random_faults = false},
          {.name = "outages/hiccup_acks",
           .play = acknowledge_through_a_hiccup,
           .nodes = {3, 3, 5},
           .has_random_faults = false},
          {.name = "outages/hiccup_order",
           .play = keep_the_order_through_a_pause,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "outages/hiccup_upload",
           .play = upload_through_a_paused_follower,
           .nodes = {3},
           .has_random_faults = false}};
}

}  // namespace rubus::sim
