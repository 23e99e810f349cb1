// Long-lived workloads on nodes with 32 MiB, an eighth of a small pod. Whatever a node accepted, it
// must restart on, replicate, back up and purge within that limit; Node checks the real heap.
// Long subjects make the state reach the limit after few messages. See ADR 69.
#include <algorithm>
#include <format>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/mqtt_client.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// ---- what was accepted can be restarted, replicated, backed up and purged -----------------------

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
  require(fill_until_refused(world, long_subjects("A")) >= 20'000, "a bucket takes too few keys");
  const std::uint64_t keys = number_in(world.api("STREAM.INFO.A"), "messages");
  outlive_everything(
      world, [&] { publish_many(world, long_subjects("A", 500), 10'000); },
      [&] { require(number_in(world.api("STREAM.INFO.A"), "messages") == keys, "keys are lost"); });
}

// One node has a full bucket of its own, and follows a second one that then fills.
// Returns the answer to an atomic batch of so many messages of 20 kB for stream M.
std::string commit_batch(TaskWorld& world, std::uint64_t count) {
  for (std::uint64_t number = 1; number <= count; ++number) {
    const bool is_last = number == count;
    std::string header = "NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: ";
    header.append(number_text(number)).append(is_last ? "\r\nNats-Batch-Commit: 1" : "");
    world.send({"M.x", is_last ? "batch" : "", header + "\r\n\r\n", std::string(20'000, 'x')});
    world.wait(milliseconds(5));
  }
  world.wait(seconds(2));
  const std::vector<Frame> answers = world.take_received();
  require(answers.size() == 1, "a batch does not get one answer");
  return std::string(answers.front().payload());
}

void fill_a_follower(TaskWorld& world) {
  world.api("STREAM.CREATE.B", R"({"name":"B","subjects":["B.>"],"max_msgs_per_subject":1})");
  world.create_stream("A", one_per_subject);
  move_leader(world, "A", (world.leader_of("B") + 1) % 3);
  world.create_stream("M", R"(,"storage":"memory","allow_atomic":true)");
  move_leader(world, "M", (world.leader_of("B") + 1) % 3);
  fill_until_refused(world, long_subjects("B"));
  world.subscribe("batch");
  const std::string large = commit_batch(world, 115);
  require(mentions(large, "insufficient resources"), "a batch overfills a follower: " + large);
  require(number_in(commit_batch(world, 5), "count") == 5, "a small batch is refused");
  fill_until_refused(world, long_subjects("A"));
  require_within_budget(world);
  world.restart_all();
  world.end_faults();
}

// ---- cost follows live data ---------------------------------------------------------------------

// Each round leaves one message behind among a thousand that are removed.
void require_cheap_leftovers(TaskWorld& world, bool is_in_memory,
                             const std::function<void()>& churn) {
  constexpr std::uint64_t rounds = 40;
  // A key itself takes about 100, and a page 6,600. A memory stream also holds the payloads and the
  // rows, and cannot shed its newest pages by a restart.
  const std::uint64_t leftover_bytes_max = is_in_memory ? 1000 : 160;
  const auto charged_after_rounds = [&](const std::string& prefix) {
    for (std::uint64_t round = 0; round < rounds; ++round) {
      churn();
      store_messages(world, prefix + number_text(round), 1);
    }
    // Enough new names for a checkpoint. What a stream holds until then is no cost per message.
    publish_many(world, long_subjects("A.filler"), 4000);
    world.api("STREAM.PURGE.A", R"({"filter":"A.filler.>"})");
    if (is_in_memory) {
      world.wait(seconds(3));  // for the census
    } else {
      world.restart_all();
    }
    world.end_faults();
    return stream_state_bytes(world);
  };
  const std::uint64_t before = charged_after_rounds("A.lasting.first");
  const std::uint64_t after = charged_after_rounds("A.lasting.second");
  require(after <= before + rounds * leftover_bytes_max,
          "a lasting message among removed ones costs " + number_text((after - before) / rounds) +
              " bytes");
}

template <bool IsInMemory>
void keep_old_keys(TaskWorld& world) {
  world.create_stream("A",
                      one_per_subject + std::string(IsInMemory ? R"(,"storage":"memory")" : ""));
  require_cheap_leftovers(world, IsInMemory, [&world] {
    publish_many(
        world, [](std::uint64_t key) { return "A.busy." + number_text(key % 50); }, 1000,
        1 + world.random().below(7));
  });
}

void keep_dead_letters(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  add_consumer(world, "C", R"("ack_policy":"explicit","filter_subject":"A.job.*")");
  require_cheap_leftovers(world, false, [&world] {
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
  fill_until_refused(world, long_subjects("A"));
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
  if (world.nodes().size() > 1) {
    replace_a_volume(world);
  }
  world.restart_all();
  world.end_faults();
}

// All deliveries that the budget admits fail together, and the target needs memory to take them.
void fail_all_deliveries(TaskWorld& world) {
  constexpr std::uint64_t messages = 10'000;
  constexpr std::uint64_t consumers = 12;
  world.create_stream("A");
  world.create_stream("D", R"(,"duplicate_window":1000000000)");
  publish_many(
      world, [](std::uint64_t /*number*/) { return "A.x"; }, messages);
  world.subscribe("pull");
  std::uint64_t delivered = 0;
  const std::string settings =
      R"("ack_policy":"explicit","max_ack_pending":-1,"ack_wait":40000000000,"max_deliver":1)";
  const std::string target = R"(,"metadata":{"rubus.dead_letter":"later.x"})";
  const bool adds_target_later = one_in(world, 2);
  for (std::uint64_t number = 0; number < consumers; ++number) {
    add_consumer(world, number_text(number), settings + (adds_target_later ? "" : target));
  }
  const std::uint64_t batch = adds_target_later ? 6500 : messages;  // an update needs some memory
  std::vector<std::uint64_t> deliveries;
  for (std::uint64_t number = 0; number < consumers; ++number) {
    world.send({"$JS.API.CONSUMER.MSG.NEXT.A." + number_text(number),
                "pull",
                {},
                R"({"expires":2000000000,"batch":)" + number_text(batch) + "}"});
    world.wait(seconds(3));
    deliveries.push_back(0);
    for (const Frame& frame : world.take_received()) {
      deliveries.back() += frame.reply.empty() ? 0U : 1U;
    }
  }
  for (std::uint64_t number = 0; number < consumers; ++number) {
    const std::string name = number_text(number);
    const std::string update = std::format(
        R"({{"stream_name":"A","config":{{"durable_name":"{}",{}{}}}}})", name, settings, target);
    const Frame answer = world.request("$JS.API.CONSUMER.CREATE.A." + name, update);
    delivered += mentions(answer.payload(), "10023") ? 0 : deliveries[number];
  }
  world.wait(seconds(45));
  require_within_budget(world);
  require(world.publish({{"A.x", 8}}).stored == 1, "waiting dead letters stop a publisher");
  world.api("STREAM.UPDATE.D",
            R"({"name":"D","subjects":["later.x"],"duplicate_window":1000000000,"num_replicas":)" +
                number_text(world.nodes().size()) + "}");
  world.eventually(seconds(300), "the dead letters do not move",
                   [&] { return number_in(world.api("STREAM.INFO.D"), "messages") == delivered; });
}

// Failures fill the consumers' memory before they get a target. It drains them, unless they have
// no hops left.
void drain_earlier_failures(TaskWorld& world) {
  constexpr std::uint64_t messages = 10'000;
  constexpr std::uint64_t consumers = 24;
  const bool are_spent = world.stage().scenario.seed % 4 < 2;
  const std::string headers = are_spent ? "NATS/1.0\r\nRubus-Dead-Letter-Hops: 8\r\n\r\n" : "";
  world.create_stream("A");
  world.create_stream("D", R"(,"duplicate_window":100000000,"max_msgs":1)");
  for (std::uint64_t count = 1; count <= messages; ++count) {
    world.send({"A.x", {}, headers, {}});
    world.wait(milliseconds(count % 100 == 0 ? 10 : 0));
  }
  const std::string settings =
      R"("ack_policy":"explicit","max_ack_pending":-1,"ack_wait":1000000000,"max_deliver":1)";
  world.subscribe("pull");
  for (std::uint64_t number = 0; number < consumers; ++number) {
    add_consumer(world, number_text(number), settings);
  }
  std::uint64_t failures = 0;
  for (std::uint64_t turn = 0; turn < 2 * consumers; ++turn) {
    world.send({"$JS.API.CONSUMER.MSG.NEXT.A." + number_text(turn % consumers),
                "pull",
                {},
                R"({"expires":2000000000,"batch":)" + number_text(messages) + "}"});
    world.wait(seconds(4));
    for (const Frame& frame : world.take_received()) {
      failures += frame.reply.empty() ? 0U : 1U;
    }
  }
  require(failures < consumers * messages, "the failures do not fill the memory");
  for (std::uint64_t number = 0; number < consumers; ++number) {
    const std::string info = world.api("CONSUMER.INFO.A." + number_text(number));
    if (number_in(info, "num_pending") + 100 < messages) {
      add_consumer(world, number_text(number),
                   settings + R"(,"metadata":{"rubus.dead_letter":"D.x"})");
    } else {
      failures -= messages - number_in(info, "num_pending");
    }
  }
  world.wait(seconds(30));
  require_within_budget(world);
  require(world.publish({{"A.x", 8}}).stored == 1, "earlier failures stop a publisher");
  world.eventually(seconds(300), "the earlier failures do not move", [&] {
    return number_in(world.api("STREAM.INFO.D"), "last_seq") == (are_spent ? 0 : failures);
  });
}

// The only survivor of a memory stream lacks a job that has failed, and gives the next its
// sequence.
void fail_under_a_lost_sequence(TaskWorld& world) {
  world.create_stream("A", R"(,"storage":"memory")");
  world.create_stream("D");
  add_consumer(world, "C", R"("ack_policy":"explicit","metadata":{"rubus.dead_letter":"D.x"})");
  move_leader(world, "A", 0);
  wait_for_replicas(world, "A");
  const auto fail_a_job = [&world](std::uint64_t letters) {
    world.eventually(seconds(15), "a job is not stored", [&world] {
      return world.publish({{"A.job", 8}}).stored == 1;
    });
    require(number_in(world.api("STREAM.INFO.A"), "last_seq") == 1, "the survivor lost nothing");
    world.request(world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", "1").reply, "+TERM");
    world.eventually(seconds(10), "a dead letter is lost",
                     [&] { return number_in(world.api("STREAM.INFO.D"), "messages") == letters; });
  };
  world.inject({FaultKind::partition, {2}, {}, 20'000'000, 0});
  const Instant healed = world.now() + seconds(20);
  world.wait(seconds(8));
  fail_a_job(1);
  world.wait(healed - milliseconds(10) - world.now());
  for (const std::uint32_t other : {0U, 1U}) {
    world.nodes()[other].end(false);
    world.nodes()[other].start_later(0);
  }
  world.wait(seconds(10));
  fail_a_job(2);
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

// A fixed estimate that is too low would otherwise show only at a large memory limit.
void compare_estimates(TaskWorld& world) {
  const std::string pulled = R"("ack_policy":"explicit","ack_wait":3600000000000)";
  const std::string pushed = R"("filter_subject":"A.x","deliver_subject":"push")";
  world.create_stream("A", R"(,"max_consumers":5000)");
  world.publish({{"A.x", 8}});
  world.subscribe("push");
  // Fills the cache of matches, whose size is fixed.
  for (std::uint64_t number = 0; number < 8000; ++number) {
    world.send({std::string(50, 'n') + number_text(number), {}, {}, {}});
  }
  require_charged(world, "consumers", [&] {
    for (std::uint64_t number = 0; number < 1000; ++number) {
      add_consumer(world, "idle" + number_text(number), pulled);
      add_consumer(world, "push" + number_text(number), pushed);
      add_consumer(world, "busy" + number_text(number), pulled);
      world.send({"$JS.API.CONSUMER.MSG.NEXT.A.busy" + number_text(number), "push", {}, "2"});
    }
  });
  require_charged(world, "streams", [&world] {
    for (std::uint64_t number = 0; number < 300; ++number) {
      world.create_stream("S" + number_text(number));
      world.request("S" + number_text(number) + ".x", "1");
    }
  });
  require_charged(world, "lists of subjects", [&] {
    for (std::uint64_t number = 0; number < 100; ++number) {
      const std::string name = "T" + number_text(number);
      world.api("STREAM.CREATE." + name,
                (R"({"name":")" + name).append(R"(","subjects":)" + deep_subjects(name) + "}"));
      add_consumer(world, name, pulled + R"(,"filter_subjects":)" + deep_subjects("A"));
    }
  });
}

// ---- state that a checkpoint copies -------------------------------------------------------------

// Makes the journal grow by several segments, so that every log saves a checkpoint.
void cause_checkpoints(TaskWorld& world) {
  publish_many(
      world, [](std::uint64_t /*number*/) { return "F.x"; }, 1000, 4000);
}

void outlive_checkpoints(TaskWorld& world, const std::function<void()>& verify) {
  outlive_everything(
      world, [&] { cause_checkpoints(world); }, verify);
}

void create_streams_until_refused(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("F", one_per_subject);
  store_messages(world, "A.x", 10);
  const auto request = [&world](const std::string& action, std::uint64_t number, char fill) {
    const std::string name = "S" + number_text(number);
    return world.request("$JS.API.STREAM." + action + "." + name,
                         R"({"name":")" + name + R"(","num_replicas":3,"metadata":{"m":")" +
                             std::string(100'000, fill) + R"("}})");
  };
  std::uint64_t streams = 0;
  while (mentions(request("CREATE", streams, 'a').payload(), "did_create")) {
    ++streams;
  }
  require(streams >= 15, "only " + number_text(streams) + " streams are created");
  cause_checkpoints(world);
  // The next checkpoint has only these changes.
  world.api("STREAM.DELETE.S0");
  request("UPDATE", 1, 'b');
  cause_checkpoints(world);
  outlive_checkpoints(world, [&] {
    require(number_in(world.api("STREAM.NAMES"), "total") == streams + 1, "the streams change");
    require(mentions(world.api("STREAM.INFO.S1"), "bbbb"), "an update is lost");
  });
}

void store_ttls_until_refused(TaskWorld& world) {
  world.create_stream("A", R"(,"allow_msg_ttl":true)");
  world.create_stream("F", one_per_subject);
  cause_checkpoints(world);
  std::uint64_t stored = 0;
  for (std::uint64_t before = 1; stored != before;) {
    for (int count = 0; count < 1000; ++count) {
      world.send({"A.x", {}, "NATS/1.0\r\nNats-TTL: 1h\r\n\r\n", {}});
    }
    world.wait(milliseconds(100));
    before = std::exchange(stored, number_in(world.api("STREAM.INFO.A"), "messages"));
  }
  require(stored >= 100'000, "a stream takes only " + number_text(stored) + " TTLs");
  cause_checkpoints(world);
  outlive_checkpoints(world, [&] {
    require(number_in(world.api("STREAM.INFO.A"), "messages") >= stored, "messages are lost");
  });
}

// A client that stays connected, so that its session keeps the will.
bool connect_with_large_will(TaskWorld& world, std::uint64_t number) {
  MqttClient client({.id = number_text(number), .will = {"will", 1}, .will_padding = 60'000});
  Wire& wire = connect_workload(world.stage(), world.nodes()[0], ConnectionKind::mqtt);
  client.connect();
  for (int turn = 0; turn < 100 && wire.ends[0].has_socket && !client.is_connected(); ++turn) {
    client.unsent().erase(0, wire.from(0).send(world.now(), client.unsent()));
    world.stage().network.arm(wire);
    world.wait(milliseconds(5));
    if (Pipe& pipe = wire.to(0); pipe.has_arrived()) {
      client.receive(pipe.take(pipe.arrived_bytes()));
    }
  }
  return client.is_connected();
}

void open_sessions_until_refused(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("F", one_per_subject);
  store_messages(world, "A.x", 10);
  cause_checkpoints(world);
  world.eventually(seconds(20), "no MQTT client connects",
                   [&] { return connect_with_large_will(world, 0); });
  std::uint64_t sessions = 1;
  while (connect_with_large_will(world, sessions)) {
    ++sessions;
  }
  require(sessions >= 40, "only " + number_text(sessions) + " MQTT sessions are opened");
  cause_checkpoints(world);
  outlive_checkpoints(world, [&] { world.verify("A"); });
}

// The transfer takes longer than the leader can delay a checkpoint, so it starts again.
void catch_up_under_traffic(TaskWorld& world, std::int64_t link_bytes_per_second,
                            const std::function<void()>& traffic_of_a_second) {
  move_leader(world, "A", 0);
  Node& replica = world.nodes()[2];
  replica.end(false);
  replica.lose_files();
  for (const std::uint32_t other : {0U, 1U}) {
    world.stage().network.set_rate(other, 2, link_bytes_per_second);
  }
  replica.start_later(0);
  world.eventually(seconds(60), "a replica does not catch up with a busy stream", [&] {
    const std::uint64_t last = number_in(world.api("STREAM.INFO.A"), "last_seq");
    traffic_of_a_second();
    world.wait(milliseconds(750));
    return number_in(world.monitor(replica, "/jsz?streams=true"), "last_seq") >= last;
  });
  require_within_budget(world);
  wait_for_replicas(world, "A");
  move_leader(world, "A", 2);
}

void catch_up_with_a_ring(TaskWorld& world) {
  const SubjectOf subject = long_subjects("A", 10, 20);
  world.create_stream("A", R"(,"storage":"memory","max_msgs":3500)");
  publish_many(world, subject, 3500, 1400);
  catch_up_under_traffic(world, 600'000, [&] { publish_many(world, subject, 250, 1400); });
  world.verify("A", number_in(world.api("STREAM.INFO.A"), "first_seq"));
}

// The follower has dropped the messages that its snapshot lacks when the other servers restart.
void survive_during_a_transfer(TaskWorld& world) {
  constexpr std::uint64_t count = 1200;  // more than are repaired at a time
  const SubjectOf subject = long_subjects("A", 10, 20);
  world.create_stream("A", R"(,"storage":"memory","max_msgs":)" + number_text(count));
  add_consumer(world, "C", R"("ack_policy":"none")");
  move_leader(world, "A", 0);
  publish_many(world, subject, count, 1400);
  wait_for_replicas(world, "A");
  world.inject({FaultKind::freeze, {2}, {}, 20'000'000, 0});
  const Instant thawed = world.now() + seconds(20);
  world.wait(seconds(8));
  publish_many(world, subject, 5 * count, 1400);
  world.stage().network.set_rate(0, 2, 100'000);
  world.wait(thawed - world.now() + milliseconds(6000 + draw(world, 3000)));
  world.stage().network.set_rate(0, 2, 0);
  for (const std::uint32_t other : {0U, 1U}) {
    world.nodes()[other].end(false);
    world.nodes()[other].start_later(0);
  }
  world.wait(seconds(5));
  world.eventually(seconds(15), "the survivor does not take over", [&world] {
    return world.publish({{"A.new", 100}}).stored == 1;
  });
  require(number_in(world.api("STREAM.INFO.A"), "last_seq") < 2 * count, "the transfer has ended");
  const std::uint64_t early = one_in(world, 2) ? 1 : 0;
  consume(world, "C", early, false);
  world.wait(seconds(10));  // by then it counts only the messages that it can deliver
  consume(world, "C", number_in(world.api("STREAM.INFO.A"), "messages") - early, false);
}

void catch_up_with_a_bucket(TaskWorld& world) {
  world.create_stream("A", one_per_subject);
  for (std::uint64_t key = 1000 + world.random().below(200); key > 0; --key) {
    require(world.publish({{"A.old" + number_text(key), 8000}}).stored == 1, "a key is refused");
  }
  catch_up_under_traffic(world, 400'000, [&world] {
    for (std::uint64_t key = 0; key < 250; ++key) {
      world.send({long_subjects("A")(key % 20), {}, {}, "x"});
    }
  });
  world.verify("A");
}

}  // namespace

// Most tasks count refusals or charged bytes, which random faults would change.
std::vector<Task> memory_tasks() {
  std::vector<Task> tasks = {
      {.name = "memory/sensors", .play = store_sensor_readings, .nodes = {3, 1}},
      {.name = "memory/full_bucket", .play = fill_a_bucket, .nodes = {3, 1}},
      {.name = "memory/full_follower", .play = fill_a_follower, .nodes = {3}},
      {.name = "memory/old_keys", .play = keep_old_keys<false>, .nodes = {1, 3}},
      {.name = "memory/old_keys_in_memory", .play = keep_old_keys<true>, .nodes = {1}},
      // Only pages in the cache are merged.
      {.name = "memory/dead_letters",
       .play = keep_dead_letters,
       .nodes = {1, 3},
       .configure = [](Scenario& scenario) { scenario.knobs.index_cache = 1; }},
      {.name = "memory/watchers", .play = finish_watchers, .nodes = {1, 3}},
      {.name = "memory/waiting_copies", .play = keep_copies_waiting, .nodes = {1, 3}},
      {.name = "memory/unacknowledged", .play = leave_messages_unacknowledged, .nodes = {1, 3}},
      {.name = "memory/failed_deliveries", .play = fail_all_deliveries, .nodes = {1, 3}},
      {.name = "memory/earlier_failures", .play = drain_earlier_failures, .nodes = {1, 3}},
      {.name = "memory/lost_sequence", .play = fail_under_a_lost_sequence, .nodes = {3}},
      {.name = "memory/many_consumers", .play = create_consumers_until_refused, .nodes = {1, 3}},
      {.name = "memory/estimates", .play = compare_estimates, .nodes = {1, 3}, .memory_mib = 256},
      {.name = "memory/configurations", .play = create_streams_until_refused, .nodes = {3}},
      {.name = "memory/ttls", .play = store_ttls_until_refused, .nodes = {1, 3}},
      {.name = "memory/busy_ring", .play = catch_up_with_a_ring, .nodes = {3}},
      {.name = "memory/busy_bucket", .play = catch_up_with_a_bucket, .nodes = {3}},
      {.name = "memory/thin_survivor", .play = survive_during_a_transfer, .nodes = {3}},
      {.name = "memory/mqtt_sessions",
       .play = open_sessions_until_refused,
       .nodes = {1, 3},
       .configure = [](Scenario& scenario) { scenario.knobs.mqtt = 1; }},
  };
  for (Task& task : tasks) {
    task.store_mib = 480;  // an eighth of what the chart allows on 5 GiB
    task.has_random_faults = task.play == store_sensor_readings;
  }
  return tasks;
}

}  // namespace rubus::sim
