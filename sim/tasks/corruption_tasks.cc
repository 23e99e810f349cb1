// Disks that lose chosen messages or synced writes: repair, elections and readers.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::string_view fragile_payload = "the payload that a disk loses";

// Stores one message, `count` with that payload, and two more. They are then only on the disks.
// Small messages share a checksum with their neighbours.
void store_fragile_messages(TaskWorld& world, std::uint64_t count, std::size_t padding) {
  const std::string payload = std::string(fragile_payload).append(padding, 'x');
  store_messages(world, "A.a", 1);
  for (; count > 0; --count) {
    require(mentions(world.request("A.a", payload).payload(), R"("seq")"), "a publish fails");
  }
  store_messages(world, "A.a", 2);
  publish_many(world, long_subjects("A.filler", 1), 2000, 1000);  // until there is a checkpoint
  world.api("STREAM.PURGE.A", R"({"filter":"A.filler.>"})");
  world.wait(seconds(15));
  world.restart_all();
  world.end_faults();
}

void corrupt_fragile_messages(Node& node, std::string_view wrong = "corrupt!") {
  SimDisk& disk = node.disk(0);
  for (const DiskFile file : disk.files()) {
    const std::string bytes = disk.read(file, 0, disk.size_of(file));
    for (auto at = bytes.find(fragile_payload); at != std::string::npos;
         at = bytes.find(fragile_payload, at + 1)) {
      disk.overwrite(file, at, wrong);
    }
  }
}

// Only the leader's disk is corrupt. The follower that it fills then becomes the only good copy.
void fill_a_follower_from_a_corrupt_leader(TaskWorld& world) {
  const std::uint64_t count = 1 + world.random().below(300);
  world.create_stream("A");
  store_fragile_messages(world, count, one_in(world, 2) ? 0 : 2000);
  const std::uint32_t leader = world.leader_of("A");
  const std::uint32_t step = one_in(world, 2) ? 1 : 2;
  corrupt_fragile_messages(world.nodes()[leader]);
  world.inject({FaultKind::wipe, {(leader + step) % 3}, {}, 1'000'000, 0});
  world.end_faults();
  wait_for_replicas(world, "A");
  corrupt_fragile_messages(world.nodes()[leader]);
  corrupt_fragile_messages(world.nodes()[(leader + 2 * step) % 3]);
  move_leader(world, "A", (leader + step) % 3);
  add_consumer(world, "C", R"("ack_policy":"none")");
  consume(world, "C", count + 3, false);
}

// No replica can read the second of four messages.
void copy_past_a_corrupt_message(TaskWorld& world) {
  const bool is_queue = one_in(world, 2);
  world.create_stream("A", is_queue ? R"(,"retention":"workqueue")" : "");
  store_fragile_messages(world, 1, 40'000);
  for (std::uint32_t node = 0; node < world.nodes().size(); ++node) {
    corrupt_fragile_messages(world.nodes()[node]);
  }
  if (!is_queue) {
    add_consumer(world, "C", R"("ack_policy":"all")");
    consume(world, "C", 3, false);
    world.wait(seconds(3));  // deliveries are logged lazily
    world.restart_all();
    const std::string info = world.api("CONSUMER.INFO.A.C");
    require(number_in(info, "num_ack_pending") == 3 && number_in(info, "consumer_seq") == 3,
            "a skipped message counts as delivered, or acknowledges another: " + info);
  }
  world.api("STREAM.CREATE.ALL", one_in(world, 2) ? R"({"name":"ALL","mirror":{"name":"A"}})"
                                                  : R"({"name":"ALL","sources":[{"name":"A"}]})");
  world.eventually(seconds(30), "a copy lacks messages, or has too many", [&] {
    return number_in(world.request("$JS.API.STREAM.INFO.ALL", {}).payload(), "messages") == 3;
  });
  world.eventually(seconds(30), "the origin keeps other messages than its retention asks", [&] {
    return number_in(world.api("STREAM.INFO.A"), "messages") == (is_queue ? 0U : 4U);
  });
}

void fail_reads(TaskWorld& world, DiskStatus status) {
  for (Node& node : world.nodes()) {
    node.disk(0).fail_reads(status);
  }
}

// Reads succeed, but end early or return zeros.
void spoil_reads(TaskWorld& world, bool are_short) {
  for (Node& node : world.nodes()) {
    are_short ? node.disk(0).shorten_reads() : node.disk(0).zero_reads();
  }
}

void begin_read_errors(TaskWorld& world) {
  if (one_in(world, 2)) {
    spoil_reads(world, one_in(world, 3));
  } else {
    fail_reads(world, one_in(world, 2) ? DiskStatus::failed : DiskStatus::not_found);
  }
}

// A network volume takes writes, but for minutes cannot serve its old files.
void wait_for_unreadable_messages(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  store_fragile_messages(world, 20, 40'000);
  begin_read_errors(world);
  const Duration interval = seconds(one_in(world, 2) ? 5 : 150);
  for (const Instant end = world.now() + seconds(150); world.now() < end; world.wait(interval)) {
    world.ask("$JS.API.CONSUMER.MSG.NEXT.A.C", R"({"batch":1,"expires":4000000000})");
  }
  fail_reads(world, DiskStatus::done);
  world.end_faults();
  world.api("STREAM.MSG.GET.A", R"({"seq":1})");  // before the consumer learns that reads work
  require(number_in(world.api("STREAM.INFO.A"), "messages") == 23, "an I/O error deletes messages");
  // A replica may have had messages in memory. The pulls above do not acknowledge them.
  if (number_in(world.api("CONSUMER.INFO.A.C"), "num_ack_pending") > 0) {
    world.wait(seconds(30));
  }
  consume(world, "C", 23, true);
}

void crash_all(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    world.inject({FaultKind::crash, {node.number()}, {}, 1'000'000, 0});
  }
}

// A volume that returns from an outage lists its files, but reads of them end early.
void recover_from_short_reads(TaskWorld& world) {
  world.create_stream("A");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  store_messages(world, "A.a", 20);
  spoil_reads(world, true);
  crash_all(world);
  world.wait(seconds(2 + draw(world, 20)));
  fail_reads(world, DiskStatus::done);
  world.end_faults();
  consume(world, "C", 20, true);
}

void hide_the_journal_from_the_fragile_payload(SimDisk& disk) {
  for (const DiskFile file : disk.files()) {
    const std::size_t at = disk.read(file, 0, disk.size_of(file)).find(fragile_payload);
    if (at != std::string::npos) {
      disk.zero_reads_from(file, at);
      return;
    }
  }
}

// No superblock lists the last flushes yet. Returns the number of messages.
std::uint64_t store_an_unlisted_message(TaskWorld& world) {
  world.create_stream("A");
  world.wait(seconds(12));
  store_messages(world, "A.a", 1 + world.random().below(20));  // the first gets a superblock
  const std::string payload(fragile_payload);
  require(mentions(world.request("A.a", payload).payload(), R"("seq")"), "a publish fails");
  return number_in(world.api("STREAM.INFO.A"), "messages");
}

void use_network_volumes(Scenario& scenario) { scenario.knobs.append_only = 1; }

// After a power cut the servers start before their volumes can serve all data.
void start_among_zeros(TaskWorld& world) {
  const std::uint64_t count = store_an_unlisted_message(world);
  crash_all(world);
  const bool hides_only_the_end = one_in(world, 2);
  for (Node& node : world.nodes()) {
    SimDisk& disk = node.disk(0);
    hides_only_the_end ? hide_the_journal_from_the_fragile_payload(disk) : disk.zero_reads();
  }
  world.wait(seconds(2 + draw(world, one_in(world, 4) ? 590 : 60)));
  fail_reads(world, DiskStatus::done);
  world.end_faults();
  add_consumer(world, "C", R"("ack_policy":"none")");
  require(number_in(world.api("STREAM.INFO.A"), "messages") == count, "a start loses messages");
  consume(world, "C", count, false);
}

// A hole that stays, among the frames or at their end, delays only the first start.
void start_with_a_lasting_hole(TaskWorld& world) {
  world.create_stream("A");
  const std::string payload = std::string(fragile_payload).append(2000, 'x');
  require(mentions(world.request("A.a", payload).payload(), R"("seq")"), "a publish fails");
  store_messages(world, "A.a", world.random().below(3));
  crash_all(world);
  corrupt_fragile_messages(world.nodes().front(), std::string(1024, '\0'));
  world.wait(seconds(590));
  require(mentions(world.monitor(world.nodes().front(), "/healthz"), "the volume returns zeros"),
          "a start does not wait for a hole");
  world.wait(seconds(20));
  for (const char* const name : {"B", "C", "D"}) {
    world.create_stream(name);
    crash_all(world);
    world.wait(seconds(2));
  }
  world.api("STREAM.DELETE.A");
}

// A volume returns from an outage with zeros, perhaps only for flushes that no superblock lists.
void reopen_with_zeros(TaskWorld& world) {
  const std::uint64_t count = store_an_unlisted_message(world);
  const bool hides_only_the_end = one_in(world, 2);
  for (Node& node : world.nodes()) {
    SimDisk& disk = node.disk(0);
    hides_only_the_end ? hide_the_journal_from_the_fragile_payload(disk) : disk.zero_reads();
    disk.fail_next(DiskAction::write, DiskStatus::failed);
  }
  world.send({"A.a", "", "", "this write fails"});
  const bool is_lasting = hides_only_the_end && world.nodes().size() == 1 && one_in(world, 2);
  world.wait(seconds(is_lasting ? 620 : 2 + draw(world, 60)));
  if (is_lasting) {
    world.create_stream("B");  // the store has opened
    world.api("STREAM.DELETE.A");
    return;
  }
  fail_reads(world, DiskStatus::done);
  world.end_faults();
  add_consumer(world, "C", R"("ack_policy":"none")");
  require(number_in(world.api("STREAM.INFO.A"), "messages") >= count, "a reopening loses messages");
  consume(world, "C", count, false);
}

// The zeros stay on every replica. The consumer waits at most once for each message.
void skip_lasting_zeros(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  const std::uint64_t lost = 1 + world.random().below(3);
  store_fragile_messages(world, lost, 40'000);
  for (Node& node : world.nodes()) {
    corrupt_fragile_messages(node, std::string(4096, '\0'));
  }
  const Instant start = world.now();
  while (number_in(world.api("STREAM.INFO.A"), "messages") > 3) {
    require(world.now() < start + seconds(700) * static_cast<std::int64_t>(lost),
            "zeros stop a consumer for good");
    world.ask("$JS.API.CONSUMER.MSG.NEXT.A.C", R"({"batch":1,"expires":4000000000})");
    world.wait(seconds(20));
  }
  require(world.now() >= start + seconds(600), "zeros delete a message at once");
}

bool holds_fragile_payload(const SimDisk& disk) {
  return std::ranges::any_of(disk.files(), [&disk](DiskFile file) {
    return mentions(disk.read(file, 0, disk.size_of(file)), fragile_payload);
  });
}

void erase_during_read_errors(TaskWorld& world) {
  world.create_stream("A");
  store_fragile_messages(world, 1, 40'000);  // compaction would compress a small one
  require(holds_fragile_payload(world.nodes()[0].disk(0)), "the payload is not on the disk");
  world.api("STREAM.MSG.GET.A", R"({"seq":2})");  // loads the index
  world.api("STREAM.MSG.DELETE.A", R"({"seq":2})");
  begin_read_errors(world);
  world.wait(seconds(40));
  fail_reads(world, DiskStatus::done);
  world.eventually(seconds(60), "an erased message stays on a disk", [&] {
    return std::ranges::none_of(world.nodes(),
                                [](Node& node) { return holds_fragile_payload(node.disk(0)); });
  });
}

// A single replica moves to another server while its disk withholds one message.
void move_with_an_unreadable_message(TaskWorld& world) {
  world.api("STREAM.CREATE.A", R"({"name":"A","subjects":["A.>"]})");
  store_fragile_messages(world, 1, 40'000);
  const std::uint32_t origin = world.leader_of("A");
  SimDisk& disk = world.nodes()[origin].disk(0);
  disk.fail_reads(one_in(world, 2) ? DiskStatus::failed : DiskStatus::not_found, fragile_payload);
  world.api("ACCOUNT.STREAM.MOVE.$G.A", R"({"server":"node)" + number_text(origin) + R"("})",
            TaskWorld::operator_client);
  world.wait(seconds(90));
  disk.fail_reads(DiskStatus::done);
  world.eventually(seconds(60), "the move does not end", [&] {
    return world.leader_of("A") != origin &&
           !mentions(world.api("STREAM.INFO.A"), R"("replicas":[)");
  });
  add_consumer(world, "C", R"("ack_policy":"none")");
  consume(world, "C", 4, false);
}

void replace_a_leader_that_cannot_read(TaskWorld& world) {
  world.create_stream("A");
  add_consumer(world, "C", R"("ack_policy":"explicit")");
  store_fragile_messages(world, 20, 40'000);
  SimDisk& disk = world.nodes()[world.leader_of("A")].disk(0);
  one_in(world, 2) ? disk.fail_reads(DiskStatus::failed) : disk.shorten_reads();
  consume(world, "C", 23, true);  // within 10 s, long before the store gives up the read
  disk.fail_reads(DiskStatus::done);
  world.end_faults();
}

// No replica can read the messages between the first and the last two.
void get_past_corrupt_messages(TaskWorld& world) {
  const std::uint64_t lost = 1 + world.random().below(4);
  world.create_stream("A");
  store_fragile_messages(world, lost, 40'000);
  for (std::uint32_t node = 0; node < world.nodes().size(); ++node) {
    corrupt_fragile_messages(world.nodes()[node]);
  }
  const std::string next =
      R"({"seq":2,"next_by_subj":")" + std::string(one_in(world, 2) ? "A.a" : "A.*") + '"';
  const std::string found = world.api("STREAM.MSG.GET.A", next + "}");
  require(number_in(found, "seq") == lost + 2, "a get stops at a corrupt message: " + found);
  const auto direct = [&world](const std::string& body) {
    return world.request("$JS.API.DIRECT.GET.A", body).raw;
  };
  for (const std::uint64_t batch : {0U, 1U, 2U, 10U}) {
    const std::string answer = direct(next + R"(,"batch":)" + number_text(batch) + "}");
    require(mentions(answer, "Nats-Sequence: " + number_text(lost + 2)) &&
                (batch == 0 || mentions(answer, "Nats-Num-Pending: 1")),
            "a direct get stops at a corrupt message: " + answer.substr(0, 200));
  }
  require(mentions(direct(R"({"seq":2})"), "404"), "a get by sequence returns another message");
}

// The leader asks its followers about each message, and remembers only so many open questions.
void get_past_many_corrupt_messages(TaskWorld& world) {
  const std::uint64_t lost = 1050 + world.random().below(200);
  world.create_stream("A");
  store_fragile_messages(world, lost, 2000);
  for (std::uint32_t node = 0; node < world.nodes().size(); ++node) {
    corrupt_fragile_messages(world.nodes()[node]);
  }
  store_messages(world, "A.a", 1);  // the earlier two may share a checksum with the run
  const std::uint32_t leader = world.leader_of("A");
  const auto get = [&world] {
    return world.request("$JS.API.STREAM.MSG.GET.A", R"({"seq":2,"next_by_subj":"A.a"})").raw;
  };
  get();
  world.wait(seconds(5));
  const std::string found = get();
  require(number_in(found, "seq") > 1000, "a get stops in a run of corrupt messages: " + found);
  require(world.leader_of("A") == leader, "messages that no replica has move the leader");
}

// A leader that is cut off takes a message, and must then rebuild its stream from the checkpoint.
void rebuild_from_an_unreadable_volume(TaskWorld& world) {
  world.create_stream("A");
  store_fragile_messages(world, 1, 100);
  move_leader(world, "A", 1);
  LoadConnection publisher(world.stage(), world.nodes()[1], "publisher", "publisher.*");
  world.wait(milliseconds(200));
  world.inject({FaultKind::partition, {1}, {}, 2'500'000, 0});
  world.inject({FaultKind::unreadable, {1}, one_in(world, 2) ? "missing" : "zeros", 12'000'000, 0});
  publisher.publish("A.a", "publisher.1", "lost");
  publisher.flush();
  world.wait(seconds(13));
  publisher.close();
  world.end_faults();
  wait_for_replicas(world, "A");
  move_leader(world, "A", 1);
  add_consumer(world, "C", R"("ack_policy":"none")");
  consume(world, "C", 4, false);  // the others were purged
}

// One of two replicas starts with a corrupt log, so the other cannot be elected without its vote.
void corrupt_the_log_of_a_pair(TaskWorld& world) {
  world.api("STREAM.CREATE.A",
            R"({"name":"A","subjects":["A.>"],"allow_direct":true,"num_replicas":2})");
  store_messages(world, "A.a", 1 + world.random().below(50));
  const std::string payload = std::string(fragile_payload).append(2000, 'x');
  require(mentions(world.request("A.a", payload).payload(), R"("seq")"), "a publish fails");
  for (int second = 0; second < 15; ++second) {  // or the damage would look like a crash
    store_messages(world, "A.a", 3);
    world.wait(seconds(1));
  }
  const std::uint64_t count = number_in(world.api("STREAM.INFO.A"), "messages");
  const std::uint32_t leader = world.leader_of("A");
  if (one_in(world, 2)) {  // the corrupt replica is then a follower
    world.api("STREAM.LEADER.STEPDOWN.A");
    store_messages(world, "A.a", 1);
  }
  Node& node = world.nodes()[leader];
  node.end(false);
  corrupt_fragile_messages(node);
  node.start_later(1 + draw(world, 5'000'000));
  world.end_faults();
  store_messages(world, "A.a", 1);
  move_leader(world, "A", leader);
  add_consumer(world, "C", R"("ack_policy":"none")");
  const std::uint64_t stored = number_in(world.api("STREAM.INFO.A"), "messages");
  require(stored > count, "the stream has lost messages");
  consume(world, "C", stored, false);
  world.verify("A");
}

// One follower is away while the other acknowledges. That one then loses its synced writes, and the
// two elect a leader while the old one is paused.
void lose_synced_writes(TaskWorld& world) {
  world.create_stream("A");
  store_messages(world, "A.a", 3);
  const std::uint32_t leader = world.leader_of("A");
  Node& away = world.nodes()[(leader + 1) % 3];
  Node& forgetful = world.nodes()[(leader + 2) % 3];
  world.wait(seconds(2));
  away.end(false);
  world.wait(seconds(3));
  SimDisk earlier = forgetful.disk(0);
  store_messages(world, "A.a", 1 + world.random().below(5));
  world.inject({FaultKind::freeze, {leader}, {}, 12'000'000, 0});
  forgetful.end(true);
  earlier.lose_power();
  forgetful.disk(0) = std::move(earlier);
  forgetful.start_later(1000);
  away.start_later(1000);
  world.wait(seconds(5));
  store_messages(world, "A.b", world.random().below(8));
  world.wait(seconds(10));
  const std::string health = world.monitor(world.nodes()[leader], "/healthz");
  require(mentions(health, "lacks committed entries") && mentions(health, "copy this store"),
          "a diverged replica goes on: " + health);
  for (int round = 0; round < 3; ++round) {
    world.api("STREAM.LEADER.STEPDOWN.A");
    store_messages(world, "A.b", 1);
  }
  if (one_in(world, 3)) {
    world.api("STREAM.DELETE.A");
    world.create_stream("A");
    world.eventually(seconds(10), "a deleted stream fails the health check", [&] {
      return !mentions(world.monitor(world.nodes()[leader], "/healthz"), "lacks committed");
    });
  } else {
    world.inject({one_in(world, 2) ? FaultKind::wipe : FaultKind::crash, {leader}, {}, 500'000, 0});
  }
  world.end_faults();
  wait_for_replicas(world, "A");
  move_leader(world, "A", leader);
  store_messages(world, "A.b", 1);
}

// A stopped server's last flushes vanish, and it returns together with a follower that lacks them.
void lose_writes_after_a_stop(TaskWorld& world) {
  world.create_stream("A");
  const std::uint32_t leader = world.leader_of("A");
  Node& away = world.nodes()[(leader + 1) % 3];
  Node& damaged = world.nodes()[(leader + 2) % 3];
  world.wait(seconds(12));
  away.end(false);
  world.wait(seconds(3));
  const SimDisk earlier = damaged.disk(0);
  store_messages(world, "A.a", 3);
  world.inject({FaultKind::stop, {damaged.number()}, {}, 4'000'000, 0});
  world.eventually(seconds(3), "a server does not stop", [&] { return !damaged.is_up(); });
  world.nodes()[leader].end(false);
  SimDisk& disk = damaged.disk(0);
  for (const DiskFile file : earlier.files()) {
    if (file.kind == DiskFileKind::segment) {
      const std::string bytes = earlier.read(file, 0, earlier.size_of(file));
      disk.truncate(file, 0);
      disk.overwrite(file, 0, bytes);
    }
  }
  away.start_later(1000);
  world.nodes()[leader].start_later(15'000'000);
  world.wait(seconds(15));
  world.end_faults();
  require(number_in(world.api("STREAM.INFO.A"), "messages") >= 3, "a stop hides lost writes");
}

// The snapshot lists messages that the leader has dropped since. The world fails the run if the
// scrub reports them as corrupt.
void scrub_during_a_catch_up(TaskWorld& world) {
  world.create_stream("A", R"(,"max_msgs":2000)");
  move_leader(world, "A", 0);
  Node& follower = world.nodes()[2];  // the client is not behind its slow link
  follower.end(false);
  publish_many(world, long_subjects("A", 1), 12'000, 500);
  world.stage().network.set_rate(0, 2, 50'000);
  follower.start_later(0);
  world.wait(milliseconds(500 + draw(world, 3000)));
  publish_many(world, long_subjects("A", 1), 2000, 500);
  world.wait(seconds(30));
  world.stage().network.set_rate(0, 2, 5'000'000);
  wait_for_replicas(world, "A");
}

// A follower has a corrupt message in A, behind a stream that never stops growing. If its disk is
// full, it stays behind in that stream, which then has a corrupt message too.
void scrub_past_a_busy_stream(TaskWorld& world) {
  const bool is_full = one_in(world, 2);
  world.create_stream("L");
  world.request("L.a", std::string(is_full ? fragile_payload : "").append(40'000, 'x'));
  world.create_stream("A");
  store_fragile_messages(world, 1, 40'000);
  move_leader(world, "L", 0);
  move_leader(world, "A", 1);
  Node& follower = world.nodes()[2];
  follower.end(false);
  corrupt_fragile_messages(follower);
  follower.start_later(0);
  if (is_full) {
    follower.disk(0).fill();
  }
  for (const Instant end = world.now() + seconds(90); world.now() < end;) {
    world.send({"L.a", "", "", "reading"});
    world.wait(milliseconds(200));
  }
  require(holds_fragile_payload(follower.disk(0)), "the scrub does not get past a busy stream");
}

}  // namespace

std::vector<Task> corruption_tasks() {
  std::vector<Task> tasks = {
      {.name = "copies/corrupt_origin", .play = copy_past_a_corrupt_message, .nodes = {1, 3}},
      {.name = "copies/unreadable", .play = wait_for_unreadable_messages, .nodes = {1, 3}},
      {.name = "copies/unreadable_erasure", .play = erase_during_read_errors, .nodes = {1, 3}},
      {.name = "copies/unreadable_at_start", .play = recover_from_short_reads, .nodes = {1, 3}},
      {.name = "copies/zeros_after_an_outage", .play = reopen_with_zeros, .nodes = {1, 3}},
      {.name = "copies/zeros_at_start",
       .play = start_among_zeros,
       .nodes = {1, 3},
       .configure = use_network_volumes},
      {.name = "copies/lasting_hole_at_start",
       .play = start_with_a_lasting_hole,
       .nodes = {1},
       .configure = use_network_volumes},
      {.name = "copies/lasting_zeros", .play = skip_lasting_zeros, .nodes = {1, 3}},
      {.name = "copies/unreadable_rebuild",
       .play = rebuild_from_an_unreadable_volume,
       .nodes = {3}},
      {.name = "copies/unreadable_move", .play = move_with_an_unreadable_message, .nodes = {3}},
      {.name = "copies/unreadable_leader", .play = replace_a_leader_that_cannot_read, .nodes = {3}},
      {.name = "copies/corrupt_get", .play = get_past_corrupt_messages, .nodes = {1, 3}},
      {.name = "copies/corrupt_run",
       .play = get_past_many_corrupt_messages,
       .nodes = {3},
       .store_mib = 8},
      {.name = "copies/corrupt_leader",
       .play = fill_a_follower_from_a_corrupt_leader,
       .nodes = {3}},
      {.name = "copies/corrupt_false_alarm",
       .play = scrub_during_a_catch_up,
       .nodes = {3},
       .store_mib = 64},
      {.name = "copies/corrupt_scrub",
       .play = scrub_past_a_busy_stream,
       .nodes = {3},
       .store_mib = 64},
      {.name = "copies/lost_writes", .play = lose_synced_writes, .nodes = {3}},
      {.name = "copies/lost_after_stop", .play = lose_writes_after_a_stop, .nodes = {3}},
      {.name = "copies/corrupt_pair",
       .play = corrupt_the_log_of_a_pair,
       .nodes = {3},
       .store_mib = 32}};
  for (Task& task : tasks) {
    task.has_random_faults = false;
  }
  return tasks;
}

}  // namespace rubus::sim
