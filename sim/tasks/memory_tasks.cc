// Long-lived workloads on nodes with 32 MiB, an eighth of a small pod. Whatever a node accepted, it
// must restart on, replicate, back up and purge within that limit; Node checks the real heap.
// Long subjects make the state reach the limit after few messages. See ADR 69.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

using SubjectOf = std::function<std::string(std::uint64_t)>;

constexpr std::uint64_t chunk_messages = 250;
constexpr const char* one_per_subject = R"(,"max_msgs_per_subject":1)";

SubjectOf long_subjects(const std::string& stream, std::uint64_t distinct = UINT64_MAX) {
  return [prefix = stream + "." + std::string(400, 's') + ".", distinct](std::uint64_t number) {
    return prefix + number_text(number % distinct);
  };
}

// Only the last message asks for an acknowledgement.
PublishCounts publish_chunk(TaskWorld& world, const SubjectOf& subject, std::uint64_t first,
                            std::size_t bytes = 8) {
  for (std::uint64_t number = first; number + 1 < first + chunk_messages; ++number) {
    world.send({subject(number), {}, {}, std::string(bytes, 'x')});
  }
  return world.publish({{subject(first + chunk_messages - 1), bytes}});
}

void publish_many(TaskWorld& world, const SubjectOf& subject, std::uint64_t count,
                  std::size_t bytes = 8) {
  for (std::uint64_t first = 0; first < count; first += chunk_messages) {
    world.eventually(seconds(20), "publishing stops after " + number_text(first) + " messages",
                     [&] { return publish_chunk(world, subject, first, bytes).stored == 1; });
  }
}

// Adds keys until the server refuses one, and returns about how many it took.
std::uint64_t fill_until_refused(TaskWorld& world, const std::string& stream) {
  const SubjectOf key = long_subjects(stream);
  std::uint64_t keys = 0;
  for (PublishCounts counts; counts.refused == 0; keys += counts.stored * chunk_messages) {
    counts = publish_chunk(world, key, keys);
    require(counts.stored + counts.refused == 1, "a new key fails: " + counts.failure);
  }
  return keys;
}

// The sum of the series of a metric whose labels contain `label`.
std::uint64_t metric_sum(std::string_view metrics, const std::string& name,
                         std::string_view label = {}) {
  std::uint64_t sum = 0;
  for (std::size_t at = 0; (at = metrics.find("\n" + name, at)) != std::string_view::npos;) {
    const std::size_t end = metrics.find('\n', ++at);
    const std::string_view line = metrics.substr(at, end - at);
    sum += mentions(line, label) ? parse_unsigned(line.substr(line.rfind(' ') + 1)).value_or(0) : 0;
  }
  return sum;
}

// What the first node has charged for streams and consumers, without the cache of index pages.
std::uint64_t stream_state_bytes(TaskWorld& world) {
  const std::string metrics = world.monitor(world.nodes()[0], "/metrics");
  const std::uint64_t charged = metric_sum(metrics, "rubus_memory_used_bytes", "streams");
  const std::uint64_t cached = metric_sum(metrics, "rubus_jetstream_index_cache_bytes");
  require(charged > cached, "the metrics do not show the memory of streams");
  return charged - cached;
}

void require_within_budget(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    const std::uint64_t charged =
        metric_sum(world.monitor(node, "/metrics"), "rubus_memory_used_bytes");
    require(charged > 0, "the metrics do not show the use of the memory budget");
    require(charged <= node.options(0).memory_budget,
            "node " + number_text(node.number()) + " has charged " + number_text(charged >> 10U) +
                " KiB, which is more than its budget");
  }
}

void add_consumer(TaskWorld& world, const std::string& name, const std::string& settings) {
  world.api("CONSUMER.CREATE.A." + name,
            R"({"stream_name":"A","config":{"durable_name":")" + name + "\"," + settings + "}}");
}

// Pulls `count` messages in batches.
void consume(TaskWorld& world, const std::string& consumer, std::uint64_t count, bool acks) {
  world.subscribe("pull");
  while (count > 0) {
    std::uint64_t batch = std::min<std::uint64_t>(count, 1000);
    count -= batch;
    world.send({"$JS.API.CONSUMER.MSG.NEXT.A." + consumer, "pull", {}, number_text(batch)});
    for (const Instant end = world.now() + seconds(10); batch > 0;) {
      require(world.now() < end, "consumer " + consumer + " does not deliver");
      world.wait(milliseconds(10));
      for (const Frame& frame : world.take_received()) {
        batch -= frame.reply.empty() ? 0 : 1;
        if (acks && !frame.reply.empty()) {
          world.send({frame.reply, {}, {}, {}});
        }
      }
    }
  }
}

// ---- what was accepted can be restarted, replicated, backed up and purged -----------------------

Node& follower_of(TaskWorld& world) {
  return world.nodes()[(world.leader_of("A") + 1 + world.random().below(2)) % 3];
}

void catch_up_after_absence(TaskWorld& world, const std::function<void()>& traffic) {
  Node& absent = follower_of(world);
  absent.end(false);
  world.wait(seconds(3));
  traffic();
  world.wait(seconds(3));
  absent.start_later(0);
  wait_for_replicas(world, "A");
}

void replace_a_volume(TaskWorld& world) {
  world.inject({FaultKind::wipe, {follower_of(world).number()}, {}, 1'000'000, 0});
  world.end_faults();
  wait_for_replicas(world, "A");
}

// The leader has applied entries that never commit, so it must rebuild its state.
void depose_the_leader(TaskWorld& world, const std::string& subject) {
  move_leader(world, "A", 0);
  world.inject({FaultKind::partition, {0}, {}, 5'000'000, 0});
  LoadConnection at_leader(world.stage(), world.nodes()[0], "a publisher", "unused");
  at_leader.publish(subject, {}, "never committed");
  at_leader.flush();
  world.end_faults();
  at_leader.close();
}

void back_up(TaskWorld& world) {
  world.subscribe("backup");
  world.api("STREAM.SNAPSHOT.A", R"({"deliver_subject":"backup"})");
  std::uint64_t bytes = 0;
  for (Instant end = world.now() + seconds(20);; world.wait(milliseconds(10))) {
    require(world.now() < end, "a backup stops");
    for (const Frame& chunk : world.take_received()) {
      if (chunk.payload().empty()) {
        require(bytes > 0 && (!chunk.has_header || mentions(chunk.raw, "NATS/1.0 204")),
                "a backup fails: " + chunk.raw);
        return;
      }
      bytes += chunk.payload().size();
      end = world.now() + seconds(20);
      if (!chunk.reply.empty()) {
        world.send({chunk.reply, {}, {}, {}});
      }
    }
  }
}

// `traffic` must be possible while a follower is away. `verify` checks the stream's messages.
void outlive_everything(TaskWorld& world, const std::function<void()>& traffic,
                        const std::function<void()>& verify) {
  const auto stage = [&world](const std::string& name, const std::function<void()>& play) {
    try {
      play();
      require_within_budget(world);
    } catch (const TaskFailure& failure) {
      throw TaskFailure("during " + name + ": " + failure.what());
    }
  };
  if (world.nodes().size() > 1) {
    stage("an absence", [&] { catch_up_after_absence(world, traffic); });
    stage("a volume's replacement", [&] { replace_a_volume(world); });
    stage("a leader's rebuild", [&] { depose_the_leader(world, long_subjects("A")(0)); });
  }
  stage("a restart", [&] {
    world.restart_all();
    world.end_faults();
    verify();
  });
  stage("a backup", [&] { back_up(world); });
  stage("a purge", [&] {
    world.api("STREAM.PURGE.A");
    store_messages(world, "A.new", 10);
  });
}

void store_sensor_readings(TaskWorld& world) {
  const SubjectOf sensor = long_subjects("A", 1000);
  world.create_stream("A");
  for (int round = 0; round < 7; ++round) {
    publish_many(world, sensor, 10'000);
    world.faults().strike();
  }
  world.end_faults();
  outlive_everything(
      world, [&] { publish_many(world, sensor, 10'000); }, [&] { world.verify("A"); });
}

void fill_a_bucket(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  require(fill_until_refused(world, "A") >= 20'000, "a bucket takes too few keys");
  const std::uint64_t keys = number_in(world.api("STREAM.INFO.A"), "messages");
  outlive_everything(
      world, [&] { publish_many(world, long_subjects("A", 500), 10'000); },
      [&] { require(number_in(world.api("STREAM.INFO.A"), "messages") == keys, "keys are lost"); });
}

// One node has a full bucket of its own, and follows a second one that then fills.
void fill_a_follower(TaskWorld& world) {
  world.api("STREAM.CREATE.B", R"({"name":"B","subjects":["B.>"],"max_msgs_per_subject":1})");
  world.create_stream("A", one_per_subject);
  move_leader(world, "A", (world.leader_of("B") + 1) % 3);
  fill_until_refused(world, "B");
  fill_until_refused(world, "A");
  require_within_budget(world);
  world.restart_all();
  world.end_faults();
}

// ---- cost follows live data ---------------------------------------------------------------------

// Each round leaves one message behind among a thousand that are removed.
void require_cheap_leftovers(TaskWorld& world, const std::function<void()>& churn) {
  constexpr std::uint64_t rounds = 40;
  constexpr std::uint64_t leftover_bytes_max = 1024;  // a key itself takes about 100
  const auto charged_after_rounds = [&](const std::string& prefix) {
    for (std::uint64_t round = 0; round < rounds; ++round) {
      churn();
      store_messages(world, prefix + number_text(round), 1);
    }
    // Enough new names for a checkpoint. What a stream holds until then is no cost per message.
    publish_many(world, long_subjects("A.filler"), 4000);
    world.api("STREAM.PURGE.A", R"({"filter":"A.filler.>"})");
    world.restart_all();
    world.end_faults();
    return stream_state_bytes(world);
  };
  const std::uint64_t before = charged_after_rounds("A.lasting.first");
  const std::uint64_t after = charged_after_rounds("A.lasting.second");
  require(after <= before + rounds * leftover_bytes_max,
          "a lasting message among removed ones costs " + number_text((after - before) / rounds) +
              " bytes");
}

void keep_old_keys(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  require_cheap_leftovers(world, [&world] {
    publish_many(
        world, [](std::uint64_t key) { return "A.busy." + number_text(key % 50); }, 1000,
        1 + world.random().below(7));
  });
}

void keep_dead_letters(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  add_consumer(world, "C", R"("ack_policy":"explicit","filter_subject":"A.job.*")");
  require_cheap_leftovers(world, [&world] {
    publish_many(
        world, [](std::uint64_t job) { return "A.job." + number_text(job % 50); }, 1000);
    consume(world, "C", 1000, true);
  });
}

void finish_watchers(TaskWorld& world) {
  constexpr std::uint64_t keys = 4000;
  constexpr std::uint64_t watchers = 10;
  constexpr std::uint64_t watcher_bytes_max = 16'384;  // half of a list of the sequences
  world.create_stream("A", one_per_subject);
  publish_many(
      world, [](std::uint64_t key) { return "A." + number_text(key); }, keys);
  const auto charged_after_watchers = [&](std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t number = first; number < first + count; ++number) {
      add_consumer(world, number_text(number),
                   R"("ack_policy":"none","deliver_policy":"last_per_subject",)"
                   R"("filter_subject":"A.>","mem_storage":true)");
      consume(world, number_text(number), keys, false);
    }
    world.wait(seconds(3));
    return stream_state_bytes(world);
  };
  const std::uint64_t before = charged_after_watchers(0, 1);
  const std::uint64_t after = charged_after_watchers(1, watchers);
  require(after <= before + watchers * watcher_bytes_max,
          "a watcher that has read everything costs " + number_text((after - before) / watchers) +
              " bytes");
}

// Copies wait for a full stream while a bucket takes what the budget allows.
void keep_copies_waiting(TaskWorld& world) {
  world.create_stream("S");
  publish_many(
      world, [](std::uint64_t /*number*/) { return "S.a"; }, 2000, 1000);
  std::string sources;
  for (std::uint64_t source = 0; source < 20; ++source) {
    sources += R"(,{"name":"S","subject_transforms":[{"src":"S.a","dest":"to.)" +
               number_text(source) + "\"}]}";
  }
  world.api("STREAM.CREATE.ALL", R"({"name":"ALL","max_msgs":10,"discard":"new","sources":[)" +
                                     sources.substr(1) + "]}");
  world.wait(seconds(5));
  world.create_stream("A", one_per_subject);
  fill_until_refused(world, "A");
  world.wait(seconds(5));
  require_within_budget(world);
}

// ---- new state is refused early enough ----------------------------------------------------------

// Consumers take messages and acknowledge none, until the server stops delivering.
void leave_messages_unacknowledged(TaskWorld& world) {
  constexpr std::uint64_t messages = 20'000;
  constexpr std::uint64_t consumers = 12;
  world.create_stream("A");
  publish_many(
      world, [](std::uint64_t /*number*/) { return "A.x"; }, messages);
  for (std::uint64_t number = 0; number < consumers; ++number) {
    add_consumer(world, number_text(number),
                 R"("ack_policy":"explicit","max_ack_pending":-1,"ack_wait":60000000000)");
  }
  world.subscribe("pull");
  for (std::uint64_t number = 0; number < consumers; ++number) {
    world.send({"$JS.API.CONSUMER.MSG.NEXT.A." + number_text(number),
                "pull",
                {},
                R"({"expires":2000000000,"batch":)" + number_text(messages) + "}"});
    world.wait(seconds(3));
    require(!world.take_received().empty(), "a consumer does not respond");
  }
  world.wait(seconds(61));
  for (std::uint64_t number = 0; number < consumers; ++number) {
    consume(world, number_text(number), 1, true);
  }
  require_within_budget(world);
  world.restart_all();
  world.end_faults();
}

void create_consumers_until_refused(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  const SubjectOf key = long_subjects("A", 5000);
  publish_many(world, key, 5000);
  for (std::uint64_t number = 0;; ++number) {
    const Frame reply = world.request(
        "$JS.API.CONSUMER.CREATE.A." + number_text(number),
        R"({"stream_name":"A","config":{"durable_name":")" + number_text(number) +
            R"(","filter_subject":"A.none","description":")" + std::string(4000, 'd') + "\"}}");
    require(!reply.subject.empty(), "the creation of a consumer gets no response");
    if (mentions(reply.payload(), "err_code")) {
      break;
    }
  }
  publish_many(world, key, 2000);
  require_within_budget(world);
  world.restart_all();
  world.end_faults();
}

}  // namespace

// Most tasks count refusals or charged bytes, which random faults would change.
std::vector<Task> memory_tasks() {
  std::vector<Task> tasks = {
      {.name = "memory/sensors", .play = store_sensor_readings, .nodes = {3, 1}},
      {.name = "memory/full_bucket", .play = fill_a_bucket, .nodes = {3, 1}},
      {.name = "memory/full_follower", .play = fill_a_follower, .nodes = {3}},
      {.name = "memory/old_keys", .play = keep_old_keys, .nodes = {1, 3}},
      {.name = "memory/dead_letters", .play = keep_dead_letters, .nodes = {1, 3}},
      {.name = "memory/watchers", .play = finish_watchers, .nodes = {1, 3}},
      {.name = "memory/waiting_copies", .play = keep_copies_waiting, .nodes = {1, 3}},
      {.name = "memory/unacknowledged", .play = leave_messages_unacknowledged, .nodes = {1, 3}},
      {.name = "memory/many_consumers", .play = create_consumers_until_refused, .nodes = {1, 3}},
  };
  for (Task& task : tasks) {
    task.store_mib = 480;  // an eighth of what the chart allows on 5 GiB
    task.has_random_faults = task.play == store_sensor_readings;
  }
  return tasks;
}

}  // namespace rubus::sim
