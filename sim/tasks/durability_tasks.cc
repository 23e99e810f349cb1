// Streams that do not wait for the disk, with rubus.durability=replicated or in memory: what they
// survive, and what a declared loss looks like.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

constexpr std::uint64_t skipped_sequences = 65'536;

// Returns the sequence, or 0 without an acknowledgement.
std::uint64_t try_publish(TaskWorld& world, const std::string& payload = "x") {
  return number_in(world.request("S.x", payload).payload(), "seq");
}

std::uint64_t publish_eventually(TaskWorld& world) {
  std::uint64_t sequence = 0;
  world.eventually(seconds(30), "publishing does not resume",
                   [&] { return (sequence = try_publish(world)) != 0; });
  return sequence;
}

std::uint64_t count_synced_writes(TaskWorld& world) {
  std::uint64_t writes = 0;
  for (Node& node : world.nodes()) {
    writes += node.disk(0).synced_writes();
  }
  return writes;
}

std::uint64_t count_declared_losses(TaskWorld& world) {
  std::uint64_t losses = 0;
  for (Node& node : world.nodes()) {
    const std::string metrics = world.monitor(node, "/metrics");
    const std::size_t line = metrics.find("\nrubus_raft_declared_losses_total{");
    require(line != std::string::npos, "a server does not report declared losses");
    losses += static_cast<std::uint64_t>(metrics[metrics.find('\n', line + 1) - 1] - '0');
  }
  return losses;
}

void create_replicated_stream(TaskWorld& world) {
  world.create_stream("S", R"(,"metadata":{"rubus.durability":"replicated"})");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
}

// Afterwards the newest acknowledged messages are on no disk. Returns the last sequence.
std::uint64_t hold_messages(TaskWorld& world) {
  for (int attempt = 0; attempt < 200; ++attempt) {
    const std::uint64_t writes = count_synced_writes(world);
    const Instant began = world.now();
    const bool is_stored = world.publish({{"S.x", 100}}).stored == 1;
    if (attempt >= 10 && is_stored && count_synced_writes(world) == writes &&
        world.now() - began < microseconds(world.knobs().disk_us / 2)) {
      return number_in(world.api("STREAM.INFO.S"), "last_seq");
    }
  }
  throw TaskFailure("every acknowledgement waits for a flush");
}

void require_no_loss(TaskWorld& world, std::uint64_t last) {
  require(publish_eventually(world) - last < 100, "sequences were skipped without a loss");
  world.end_faults();
  world.verify("S");
  wait_for_replicas(world, "S");
  require(count_declared_losses(world) == 0, "a loss was declared");
}

void saves_flushes(TaskWorld& world) {
  create_replicated_stream(world);
  hold_messages(world);
  const std::uint64_t before = count_synced_writes(world);
  for (int message = 0; message < 200; ++message) {
    require(world.publish({{"S.x", 100}}).stored == 1, "a message is not acknowledged");
  }
  const std::uint64_t writes = count_synced_writes(world) - before;
  require(writes <= 15, "200 messages caused " + number_text(writes) + " flushes");
  // Held messages reach the disks by themselves, so that even a declared loss keeps them.
  world.wait(milliseconds(300));
  world.inject({FaultKind::power_off, {0, 1, 2}, {}, 500'000, 0});
  publish_eventually(world);
  world.verify("S");
}

template <FaultKind Kind, std::size_t Nodes>
void survives(TaskWorld& world) {
  create_replicated_stream(world);
  const std::uint32_t first = world.leader_of("S") + static_cast<std::uint32_t>(draw(world, 2));
  std::vector<std::uint32_t> nodes = {first % 3, (first + 1) % 3, (first + 2) % 3};
  nodes.resize(Nodes);
  const std::uint64_t last = hold_messages(world);
  world.inject({Kind, nodes, {}, 2'000'000, 0});
  world.wait(seconds(3));
  require_no_loss(world, last);
}

// Everything that the consumer can get is a prefix of the old messages, and then the new ones.
void require_declared_loss(TaskWorld& world, std::uint64_t last) {
  const std::uint64_t next = publish_eventually(world);
  world.end_faults();
  const std::string info = world.api("STREAM.INFO.S");
  const std::uint64_t messages = number_in(info, "messages");
  require(next > last, "a sequence was used twice");
  require(number_in(info, "last_seq") == messages + skipped_sequences,
          "the stream is not a prefix, one gap and new messages: " + info);
  require(next - skipped_sequences <= last, "the power cut lost nothing, so the test is too weak");
  require(number_in(world.api("CONSUMER.INFO.S.C"), "num_pending") == messages,
          "the consumer disagrees with the stream");
  wait_for_replicas(world, "S");
  require(count_declared_losses(world) == 1, "the loss was not declared once");
}

void power_cut(TaskWorld& world) {
  create_replicated_stream(world);
  const std::uint64_t last = hold_messages(world);
  world.inject({FaultKind::power_off, {0, 1}, {}, 500'000, 0});
  world.inject({FaultKind::power_off, {2}, {}, 12'000'000, 0});
  world.wait(seconds(6));
  require(try_publish(world) == 0, "the stream does not wait for its third replica");
  require_declared_loss(world, last);
}

// The wiped server returns as a new member, and the cluster removes its former self.
void power_cut_and_lost_volume(TaskWorld& world) {
  create_replicated_stream(world);
  const std::uint64_t last = hold_messages(world);
  world.inject({FaultKind::power_off, {0, 1}, {}, 500'000, 0});
  world.inject({FaultKind::wipe, {2}, {}, 3'000'000, 0});
  world.wait(seconds(4));
  require_declared_loss(world, last);
}

// Four of five hold each message, so any three may lose it.
void three_power_cuts_of_five(TaskWorld& world) {
  world.api("STREAM.CREATE.S", R"({"name":"S","subjects":["S.>"],"num_replicas":5,)"
                               R"("allow_direct":true,)"
                               R"("metadata":{"rubus.durability":"replicated"}})");
  const std::uint32_t first = world.leader_of("S") + static_cast<std::uint32_t>(draw(world, 2));
  const std::uint64_t last = hold_messages(world);
  world.inject(
      {FaultKind::power_off, {first % 5, (first + 1) % 5, (first + 2) % 5}, {}, 2'000'000, 0});
  world.wait(seconds(3));
  require(publish_eventually(world) - last < 100, "sequences were skipped without a loss");
  world.end_faults();
  world.verify("S");
  require(count_declared_losses(world) == 0, "a loss was declared");
}

struct Acknowledged {
  std::uint64_t sequence = 0;
  Instant sent;
  Instant answered;
};

std::string payload_at(Instant sent) {
  return number_text(static_cast<std::uint64_t>(sent.nanoseconds));
}

std::vector<Acknowledged> publish_steadily(TaskWorld& world, Duration time) {
  std::vector<Acknowledged> all;
  for (const Instant end = world.now() + time; world.now() < end;) {
    const Instant sent = world.now();
    const std::uint64_t sequence = try_publish(world, payload_at(sent));
    if (sequence != 0) {
      require(all.empty() || sequence > all.back().sequence, "a sequence was used twice");
      all.push_back({sequence, sent, world.now()});
    }
    world.wait(milliseconds(sequence == 0 ? 200 : draw(world, 100)));
  }
  return all;
}

// The messages of each loss were acknowledged within one second. Returns how many are lost.
std::size_t require_bounded_losses(TaskWorld& world, const std::vector<Acknowledged>& all) {
  world.end_faults();
  require(publish_eventually(world) > (all.empty() ? 0 : all.back().sequence),
          "a sequence was used twice");
  wait_for_replicas(world, "S");
  std::size_t lost = 0;
  const Acknowledged* first_lost = nullptr;
  for (const Acknowledged& each : all) {
    const Frame answer =
        world.request("$JS.API.DIRECT.GET.S", R"({"seq":)" + number_text(each.sequence) + "}");
    if (answer.payload() == payload_at(each.sent)) {
      first_lost = nullptr;
      continue;
    }
    require(mentions(answer.raw, "NATS/1.0 404"), "a get returns " + answer.raw);
    ++lost;
    if (first_lost == nullptr || each.sequence - first_lost->sequence > skipped_sequences / 2) {
      first_lost = &each;
    }
    require(each.sent - first_lost->answered <= seconds(1),
            "the lost messages from " + number_text(first_lost->sequence) +
                " on were acknowledged for more than 1 s");
  }
  return lost;
}

void hung_storage(TaskWorld& world) {
  create_replicated_stream(world);
  hold_messages(world);
  world.inject({FaultKind::hang, {0, 1, 2}, "crash", 11'000'000, 0});
  const std::vector<Acknowledged> all = publish_steadily(world, seconds(6));
  for (Node& node : world.nodes()) {
    require(number_in(world.monitor(node, "/jsz"), "disk_hung_seconds") >= 3,
            "/jsz does not show the hung disk");
  }
  require(require_bounded_losses(world, all) > 0, "nothing was lost, so the test is too weak");
}

void random_faults(TaskWorld& world) {
  create_replicated_stream(world);
  require_bounded_losses(world, publish_steadily(world, seconds(20)));
}

void put_worker_consumer(TaskWorld& world, const std::string& name, const std::string& members) {
  world.api("CONSUMER.CREATE.A." + name,
            R"({"stream_name":"A","config":{"ack_policy":"explicit",)" + members + "}}");
}

void restart_every_replica(TaskWorld& world) {
  if (one_in(world, 2)) {
    world.restart_all();
    return;
  }
  for (std::uint32_t node = 0; node < world.nodes().size(); ++node) {
    world.inject({FaultKind::crash, {node}, {}, 500'000 + draw(world, 2'000'000), 0});
  }
  world.wait(seconds(3));
  world.end_faults();
}

// A worker creates its consumer once. Without it, an interest stream discards what it acknowledges.
void restart_a_memory_stream(TaskWorld& world) {
  world.api("STREAM.CREATE.A",
            R"({"name":"A","subjects":["A.>"],"storage":"memory","retention":"interest",)"
            R"("num_replicas":)" +
                number_text(1 + world.random().below(3)) + "}");
  put_worker_consumer(world, "ephemeral",
                      R"("inactive_threshold":3600000000000,"mem_storage":true)");
  world.api("CONSUMER.CREATE.A.listing",
            R"({"stream_name":"A","config":{"ack_policy":"none","deliver_subject":"keys",)"
            R"("filter_subjects":["A.key"],"inactive_threshold":300000000000}})");
  for (std::uint64_t round = 1; round <= 3; ++round) {
    put_worker_consumer(world, "deleted", R"("durable_name":"deleted")");
    put_worker_consumer(world, "kept",
                        R"("durable_name":"kept","max_ack_pending":)" + number_text(round));
    world.wait(milliseconds(draw(world, 300)));
    world.api("CONSUMER.DELETE.A.deleted");
    if (one_in(world, 2)) {  // the next leader has to finish the saving
      world.ask("$JS.API.STREAM.LEADER.STEPDOWN.A", {});
    }
    world.wait(seconds(3));
    restart_every_replica(world);
    store_messages(world, "A.a", 1);
    const std::string list = world.api("CONSUMER.LIST.A");
    require(number_in(list, "total") == 1 && mentions(list, R"("name":"kept")") &&
                number_in(list, "max_ack_pending") == round && number_in(list, "num_pending") > 0,
            "the stream restarts with the wrong consumers: " + list);
  }
}

// A consumer is created while one replica hangs, and the other two then restart. The survivor gets
// that consumer, and keeps every consumer and message that it has.
void continue_from_a_lagging_survivor(TaskWorld& world) {
  const std::array<std::string, 3> retentions = {"limits", "interest", "workqueue"};
  const std::string& retention = retentions[world.random().below(3)];
  world.create_stream("A", R"(,"storage":"memory","retention":")" + retention + '"');
  const auto put = [&world](const std::string& name, const std::string& filter) {
    put_worker_consumer(world, name,
                        R"("durable_name":")" + name + R"(","filter_subject":")" + filter + '"');
  };
  const auto set_threshold = [&world](const std::string& seconds) {
    put_worker_consumer(
        world, "named",
        R"("filter_subject":"A.named","inactive_threshold":)" + seconds + "000000000");
  };
  if (one_in(world, 2)) {  // its consumer overlaps all others, and may do so
    world.api("STREAM.CREATE.COPY", R"({"name":"COPY","sources":[{"name":"A"}],"num_replicas":3})");
  }
  put("kept", "A.kept");
  put("old", "A.old");
  set_threshold("600");
  store_messages(world, "A.named", 2);
  publish_many(
      world, [](std::uint64_t /*number*/) { return std::string("A.kept"); },
      one_in(world, 2) ? 1 : 20'000, 1);
  world.wait(seconds(2));
  move_leader(world, "A", 0);  // the client's server
  const std::uint32_t survivor = one_in(world, 2) ? 1 : 2;
  const bool is_behind = !one_in(world, 4);
  if (is_behind) {
    world.inject({FaultKind::freeze, {survivor}, {}, 30'000'000, 0});
    world.wait(seconds(12));
  }
  put("new", "A.new");
  set_threshold("59");  // the catalogue drops its copy
  world.api("CONSUMER.DELETE.A.old");
  put("successor", "A.old");
  world.wait(seconds(3));
  for (const std::uint32_t step : {1U, 2U}) {
    world.inject({FaultKind::crash, {(survivor + step) % 3}, {}, 1'000'000, 0});
  }
  store_messages(world, "A.new", 1);
  require(number_in(world.api("CONSUMER.INFO.A.new"), "num_pending") > 0 &&
              number_in(world.api("CONSUMER.INFO.A.named"), "num_pending") >= 2,
          "a consumer has lost messages");
  const std::string names = world.api("CONSUMER.NAMES.A");
  require(retention != "workqueue" || mentions(names, "old") != mentions(names, "successor"),
          "two consumers of a work queue overlap: " + names);
  wait_for_replicas(world, "A");
  restart_every_replica(world);
  world.api("CONSUMER.INFO.A.new");
}

// A survivor lacks the job that a worker holds, and gives its sequence to another.
void acknowledge_a_lost_job(TaskWorld& world) {
  world.create_stream("A", R"(,"storage":"memory","retention":"workqueue")");
  put_worker_consumer(world, "C", R"("durable_name":"C")");
  move_leader(world, "A", 0);  // the client's server
  world.wait(seconds(1));
  const auto take_job = [&world] {
    store_messages(world, "A.job", 1);
    return world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", "1").reply;
  };
  world.inject({FaultKind::freeze, {1}, {}, 20'000'000, 0});
  world.wait(seconds(12));
  const std::string lost = take_job();
  world.inject({FaultKind::crash, {0}, {}, 1'000'000, 0});
  world.inject({FaultKind::crash, {2}, {}, 1'000'000, 0});
  world.wait(seconds(15));
  const std::string held = take_job();
  require(token_number(lost, 5) == 1 && token_number(held, 5) == 1, "no sequence is used again");
  for (const std::string& reply : {lost, held}) {
    world.request(reply, "+ACK");
    require(number_in(world.api("STREAM.INFO.A"), "messages") == (reply == lost ? 1 : 0),
            "an ack removes another job than its own");
  }
}

// The second change undoes the first before the catalogue has that one, and the server stops.
void undo_a_change_before_a_stop(TaskWorld& world) {
  world.api("STREAM.CREATE.A", R"({"name":"A","subjects":["A.>"],"storage":"memory"})");
  const auto set_consumer = [&world](bool exists) {
    exists ? put_worker_consumer(world, "C", R"("durable_name":"C")")
           : void(world.api("CONSUMER.DELETE.A.C"));
  };
  const bool exists = one_in(world, 2);
  const std::uint32_t node = world.leader_of("A");
  if (exists) {
    set_consumer(true);
  }
  world.wait(milliseconds(1000 + draw(world, 200)));
  set_consumer(!exists);
  set_consumer(exists);
  world.inject({FaultKind::stop, {node}, {}, 300'000, 0});
  world.wait(seconds(5));
  require(number_in(world.api("CONSUMER.LIST.A"), "total") == (exists ? 1 : 0),
          "a stop undoes the last change of a consumer");
}

// The target acknowledges other publishers before its disk has their messages.
void move_letters_to_an_async_stream(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  world.api("STREAM.CREATE.D", R"({"name":"D","subjects":["D.x"],"persist_mode":"async"})");
  add_consumer(world, "C", R"("ack_policy":"explicit","metadata":{"rubus.dead_letter":"D.x"})");
  const std::uint32_t target = world.leader_of("D");
  move_leader(world, "A", (target + 1) % 3);
  store_messages(world, "A.job", 1);
  const Frame job = world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", "1");
  world.nodes()[target].slow_disks(milliseconds(400), world.now() + seconds(2));
  world.send({job.reply, "", "", "+TERM"});
  world.wait(milliseconds(100 + draw(world, 200)));
  world.inject({FaultKind::power_off, {target}, {}, 500'000, 0});
  world.end_faults();
  world.eventually(seconds(30), "a terminated job does not become a dead letter",
                   [&world] { return number_in(world.api("STREAM.INFO.D"), "messages") == 1; });
}

// The file stream makes the store ask for checkpoints, between the compactions of the bucket's
// index.
void keep_a_bucket_beside_a_file_stream(TaskWorld& world) {
  constexpr std::uint64_t keys = 5000;
  world.create_stream("F", R"(,"max_msgs":1)");
  world.create_stream("A", std::string(one_per_subject) + R"(,"storage":"memory")");
  const auto key = [](std::uint64_t at) { return "A." + number_text(at); };
  publish_many(world, key, keys);
  for (std::uint64_t round = 0; round < 2; ++round) {
    world.publish(std::vector<Publish>(40, {"F.x", 50'000}), milliseconds(20));
    store_messages(world, key(round * keys / 2 + 7), 1);
    publish_many(
        world, [](std::uint64_t /*at*/) { return "A.0"; }, 20'000);
    store_messages(world, key(keys * 3 / 4 + round), 1);
  }
  require(number_in(world.api("STREAM.INFO.A"), "messages") == keys, "the bucket has lost keys");
}

}  // namespace

std::vector<Task> durability_tasks() {
  std::vector<Task> tasks = {
      {.name = "durability/saves_flushes", .play = saves_flushes},
      {.name = "durability/one_crash", .play = survives<FaultKind::crash, 1>},
      {.name = "durability/two_power_cuts", .play = survives<FaultKind::power_off, 2>},
      {.name = "durability/clean_stop", .play = survives<FaultKind::stop, 3>},
      {.name = "durability/storage_outage", .play = survives<FaultKind::outage, 3>},
      {.name = "durability/power_cut", .play = power_cut},
      {.name = "durability/lost_volume", .play = power_cut_and_lost_volume},
      {.name = "durability/five_replicas", .play = three_power_cuts_of_five},
      {.name = "durability/hung_storage", .play = hung_storage},
      {.name = "durability/memory_consumers", .play = restart_a_memory_stream},
      {.name = "durability/memory_survivor", .play = continue_from_a_lagging_survivor},
      {.name = "durability/memory_late_ack", .play = acknowledge_a_lost_job},
      {.name = "durability/memory_undo", .play = undo_a_change_before_a_stop},
      {.name = "durability/async_dead_letters", .play = move_letters_to_an_async_stream},
      {.name = "durability/random_faults", .play = random_faults},
  };
  for (Task& task : tasks) {
    task.nodes = {task.play == three_power_cuts_of_five ? 5U : 3U};
    task.store_mib = 64;
    task.memory_mib = 256;
    task.has_random_faults = task.play == random_faults;
    task.configure = [](Scenario& scenario) { scenario.knobs.disk_us = 8'000; };
  }
  tasks.push_back({.name = "durability/memory_beside_file",
                   .play = keep_a_bucket_beside_a_file_stream,
                   .nodes = {1},
                   .has_random_faults = false});
  return tasks;
}

}  // namespace rubus::sim
