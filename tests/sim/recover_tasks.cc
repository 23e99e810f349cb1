// Tasks that run `rubus recover` on simulated disks. They need io/, which rubus-sim does not link.
#include <array>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "io/repair/quorum_recovery.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/world.h"
#include "tests/sim/components.h"

namespace rubus::sim {
namespace {

// The power fails during disk operation number `cut_at`; negative: never. Returns the report.
std::string run_recover(Node& node, std::int64_t cut_at) {
  BlockPool blocks;
  SimDisk& disk = node.disk(0);
  io::StoredLogs store([&](const DiskOp& op, const Slice& /*buffer*/) {
    disk.ask(op);
    return disk.carry_out(blocks);
  });
  const io::QuorumRecovery recovery(blocks, store, node.wall(),
                                    io::QuorumRecovery::UnconfirmedDeletions::undo);
  require(recovery.error().empty(), recovery.error());
  bool is_cut = false;
  const std::string error = recovery.write([&](const DiskOp& op) {
    if (!is_cut) {
      disk.ask(op);
      is_cut = op.action != DiskAction::read && cut_at-- == 0;
    }
    return is_cut ? DiskDone{op.ticket, DiskStatus::failed, {}, nullptr} : disk.carry_out(blocks);
  });
  require(is_cut || error.empty(), error);
  disk.lose_power();
  return recovery.report();
}

// Server 0, to which the client is connected, then leads the stream and the meta group.
void lead_from_first_server(TaskWorld& world) {
  const std::string body = R"({"placement":{"preferred":"node0"}})";
  world.request("$JS.API.META.LEADER.STEPDOWN", body, TaskWorld::operator_client);
  move_leader(world, "A", 0);
}

// Returns the report.
std::string recover_first_server(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    node.end(draw(world, 2) == 0);
  }
  run_recover(world.nodes()[0], draw(world, 20));
  std::string report = run_recover(world.nodes()[0], -1);
  const bool is_last_late = one_in(world, 3);
  for (Node& node : world.nodes()) {
    if (node.number() != 0) {
      node.lose_files();
    }
    node.start_later(is_last_late && node.number() == 2 ? 30'000'000 : draw(world, 3'000'000));
  }
  if (is_last_late) {
    world.eventually(seconds(25), "the second server gets no replica before the third is back",
                     [&] {
                       return mentions(world.request("$JS.API.STREAM.INFO.A", {}).payload(),
                                       R"("current":true)");
                     });
  }
  wait_for_replicas(world, "A");
  return report;
}

// The survivor logs a deletion that cannot commit, and then more messages.
void recover_after_uncommitted_deletion(TaskWorld& world) {
  static constexpr std::array<std::array<const char*, 2>, 5> deletions = {{
      {"STREAM.DELETE.A", ""},
      {"STREAM.PURGE.A", ""},
      {"STREAM.MSG.DELETE.A", R"({"seq":2})"},
      {"CONSUMER.DELETE.A.C", ""},
      {"STREAM.UPDATE.A",
       R"({"name":"A","subjects":["A.>"],"retention":"interest","num_replicas":3,"max_msgs":1})"},
  }};
  world.create_stream("A", R"(,"retention":"interest")");
  world.api("CONSUMER.CREATE.A.C",
            R"({"stream_name":"A","config":{"durable_name":"C","ack_policy":"explicit"}})");
  lead_from_first_server(world);
  store_messages(world, "A.x", 5 + world.random().below(200));
  world.wait(milliseconds(300));
  world.nodes()[1].end(true);
  world.nodes()[2].end(true);
  for (std::int64_t left = draw(world, 2); left >= 0; --left) {
    const auto [name, body] = deletions[world.random().below(deletions.size())];
    world.ask(std::string("$JS.API.") + name, body);
    world.ask("A.x", "never acknowledged");
  }
  world.wait(milliseconds(draw(world, 8000)));
  recover_first_server(world);
  store_messages(world, "A.x", 3);
  world.verify("A");
  world.api("CONSUMER.INFO.A.C");
}

// Only the metadata has the update. It raises one limit and lowers another.
void recover_during_update(TaskWorld& world) {
  world.create_stream("A", R"(,"max_msgs":10)");
  lead_from_first_server(world);
  store_messages(world, "A.x", 10);
  world.nodes()[1].end(true);
  world.nodes()[2].end(true);
  world.request("$JS.API.STREAM.UPDATE.A",
                R"({"name":"A","subjects":["A.>"],"num_replicas":3,"max_bytes":2000})");
  recover_first_server(world);
  store_messages(world, "A.x", 3);
  world.verify("A");
}

// Undoing a purge must not cost the messages after it. Provably committed deletions stay.
void recover_after_committed_deletion(TaskWorld& world) {
  const bool is_limited = draw(world, 2) == 0;
  const bool is_delivered = draw(world, 2) == 0;
  world.create_stream("A", is_limited ? R"(,"max_msgs":45)" : "");
  world.create_stream("B");
  world.api("STREAM.DELETE.B");
  lead_from_first_server(world);
  store_messages(world, "A.kept", 5);
  for (int count = 0; count < 5; ++count) {
    world.request("A.purged", "x");
  }
  world.api("STREAM.PURGE.A", R"({"filter":"A.purged"})");
  store_messages(world, "A.later", 40);
  world.api("CONSUMER.CREATE.A.C",
            R"({"stream_name":"A","config":{"durable_name":"C","deliver_policy":"last"}})");
  if (is_delivered) {
    world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", "1");
  }
  world.wait(seconds(2));
  recover_first_server(world);
  world.verify("A");
  world.api("CONSUMER.INFO.A.C");
  require(!is_delivered || number_in(world.api("STREAM.INFO.A"), "messages") == 45,
          "a confirmed purge is undone");
  require(number_in(world.api("STREAM.NAMES"), "total") == 1, "a deleted stream is back");
}

// A consumer of an interest stream is replaced by one with another filter, perhaps after a purge.
void recover_after_replaced_consumer(TaskWorld& world) {
  const auto create = [&world](const std::string& name, const std::string& filter) {
    world.api("CONSUMER.CREATE.A." + name,
              R"({"stream_name":"A","config":{"ack_policy":"explicit","durable_name":")" + name +
                  R"(","filter_subject":")" + filter + R"("}})");
  };
  world.create_stream("A", R"(,"retention":"interest")");
  lead_from_first_server(world);
  create("C", "A.old");
  create("D", "A.purged");
  world.request("A.old", "x");
  world.request("A.purged", "x");
  if (one_in(world, 2)) {
    world.api("STREAM.PURGE.A", R"({"filter":"A.purged"})");
  }
  world.api("CONSUMER.DELETE.A.C");
  create("C", "A.new");
  world.wait(seconds(1));
  recover_first_server(world);
  store_messages(world, "A.new", 3);
  const std::string info = world.api("CONSUMER.INFO.A.C");
  require(mentions(info, "A.new") && number_in(info, "num_pending") >= 3,
          "the deleted consumer has replaced its successor: " + info);
}

// The message lies before the last checkpoint, so opening the store does not read it.
void recover_with_a_corrupt_message(TaskWorld& world) {
  const std::string payload = "the payload that a disk loses";
  world.create_stream("A");
  world.request("A.x", payload + std::string(40'000, 'x'));
  publish_many(world, long_subjects("A.filler", 1), 2000, 1000);
  world.wait(seconds(15));
  for (Node& node : world.nodes()) {
    node.end(false);
  }
  SimDisk& disk = world.nodes()[0].disk(0);
  for (const DiskFile file : disk.files()) {
    if (const std::size_t at = disk.read(file, 0, disk.size_of(file)).find(payload);
        at != std::string::npos) {
      disk.overwrite(file, at, "corrupt!");
    }
  }
  const std::string report = run_recover(world.nodes()[0], -1);
  require(mentions(report, "INCOMPLETE") && mentions(report, "message 1 of log"),
          "the report omits a corrupt message: " + report);
  world.nodes()[1].lose_files();
  world.nodes()[2].lose_files();
  for (Node& node : world.nodes()) {
    node.start_later(1000);
  }
  world.end_faults();
}

// Leaders with slow disks step down during a transfer, which then starts again. Afterwards the
// follower alone must have every message.
void interrupt_a_snapshot(TaskWorld& world) {
  world.create_stream("A");
  for (int round = 0; round < 60; ++round) {
    world.publish({{"A.x", 30'000}});
  }
  world.restart_all();  // empties the caches
  Node& follower = world.nodes()[0];
  follower.end(false);
  follower.lose_files();
  world.wait(seconds(3));
  for (const std::size_t other : {1U, 2U}) {
    Node& node = world.nodes()[other];
    node.disk(0).let_overtake();
    node.slow_disks(milliseconds(60 + draw(world, 60)), world.now() + seconds(25));
  }
  follower.start_later(0);
  world.wait(milliseconds(1000 + draw(world, 1000)));
  for (int round = 0; round < 2; ++round) {
    world.api("STREAM.LEADER.STEPDOWN.A");
  }
  wait_for_replicas(world, "A");
  world.wait(seconds(1));
  recover_first_server(world);
  world.verify("A");
}

// A snapshot has replaced the survivor's uncommitted messages, but was not installed.
void recover_amid_a_snapshot(TaskWorld& world) {
  Nodes& nodes = world.nodes();
  world.create_stream("A");
  lead_from_first_server(world);
  store_messages(world, "A.x", 20);
  world.wait(seconds(1));
  nodes[1].end(true);
  nodes[2].end(true);
  for (int count = 0; count < 5; ++count) {
    world.ask("A.uncommitted", "x");
  }
  world.wait(milliseconds(200));
  nodes[0].end(false);
  for (const std::uint32_t other : {1U, 2U}) {
    nodes[other].start_later(0);
    world.stage().network.set_rate(other, 0, 500'000);
  }
  world.wait(seconds(5));
  for (int round = 0; round < 60; ++round) {
    store_messages(world, "A.x", 100);
  }
  world.wait(seconds(10));
  const std::uint64_t until = nodes[0].disk(0).written_bytes() + 1'500'000;
  nodes[0].start_later(0);
  world.eventually(seconds(30), "the follower gets no snapshot",
                   [&] { return nodes[0].disk(0).written_bytes() >= until; });
  const std::string report = recover_first_server(world);
  const std::string last = number_text(number_in(world.api("STREAM.INFO.A"), "last_seq"));
  require(mentions(report, "up to sequence " + last + ";"), "the report overstates: " + report);
  const Frame answer =
      world.request("$JS.API.STREAM.MSG.GET.A", R"({"last_by_subj":"A.uncommitted"})");
  require(!mentions(answer.payload(), "A.x"), "a filter selects a message of another subject");
}

std::vector<Task> recover_tasks() {
  return {
      {.name = "uncommitted_deletion", .play = recover_after_uncommitted_deletion},
      // A larger store saves fewer checkpoints.
      {.name = "committed_deletion", .play = recover_after_committed_deletion, .store_mib = 256},
      {.name = "replaced_consumer", .play = recover_after_replaced_consumer, .store_mib = 256},
      {.name = "corrupt_message", .play = recover_with_a_corrupt_message},
      {.name = "during_update", .play = recover_during_update},
      {.name = "interrupted_snapshot", .play = interrupt_a_snapshot},
      {.name = "amid_a_snapshot", .play = recover_amid_a_snapshot},
  };
}

}  // namespace

std::string simulate_recover(const ComponentRun& run) {
  RunOptions options;
  options.has_trace = run.story != nullptr;
  options.habits.digest_interval = 0;
  for (Task& task : recover_tasks()) {
    task.nodes = {3};
    task.has_random_faults = false;
    const RunResult result = run_scenario(task_scenario(task, run.seed), options);
    if (run.story != nullptr) {
      *run.story = result.trace;
    }
    if (!result.is_good()) {
      return std::string(task.name) + ": " + result.violations.front();
    }
  }
  return {};
}

}  // namespace rubus::sim
