// Seeded operator tasks under faults: restore, `rubus recover`, server removal, disk replacement.
//
//   operations_simulation [COUNT [FIRST]]   plays seeds
//   operations_simulation --seed N          plays one seed and prints the servers' logs
#include <array>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <string_view>

#include "engine/archive/archive_writer.h"
#include "engine/base/text_number.h"
#include "io/repair/quorum_recovery.h"
#include "sim/world/replicas.h"
#include "tests/sim/space_world.h"

namespace rubus::sim {
namespace {

void crash_any(SpaceWorld& world) {
  Node& node = world.nodes()[world.random().below(world.nodes().size())];
  if (node.is_up()) {
    node.end(draw(world, 2) == 0);
    node.start_later(draw(world, 3'000'000));
  }
}

std::uint64_t message_count(SpaceWorld& world) {
  return json_number(world.api("STREAM.INFO.A"), "messages");
}

void wait_for_replicas(SpaceWorld& world, const std::string& stream,
                       const std::string& without = "no server") {
  world.eventually(seconds(60), "the stream does not regain three replicas", [&] {
    const std::string info(world.request("$JS.API.STREAM.INFO." + stream, {}).payload());
    constexpr std::string_view current = R"("current":true)";
    return info.find(current) != info.rfind(current) && !mentions(info, without) &&
           !mentions(info, "desired");
  });
  const std::string difference = compare_replicas(world.nodes(), true);
  require(difference.empty(), difference);
}

// ---- restore ------------------------------------------------------------------------------------

constexpr std::uint64_t archived_messages = 60;

std::string archived_payload(std::uint64_t sequence) {
  return RandomStream(sequence, "payload").token(300);
}

std::string make_archive(archive::Format format) {
  archive::ArchiveWriter writer(format, {"A", {}, R"({"name":"A"})"},
                                {archived_messages, 0, 3, 500, {}, 1});
  writer.add(archive::SavedConsumer{{"C", {}, R"({"durable_name":"C","ack_policy":"explicit"})"},
                                    {{2, 6}, {2, 6}, {}, {}}});
  for (std::uint64_t sequence = 3; sequence <= 3 * archived_messages; sequence += 3) {
    writer.add(archive::Message{sequence, {1000}, "A.x", archived_payload(sequence)});
  }
  writer.finish();
  return std::string(writer.output());
}

// Sends all but the final empty chunk, and returns the subject for it; empty after a failure.
std::string upload(SpaceWorld& world, const std::string& bytes, bool crashes) {
  constexpr std::size_t chunk = 4096;
  const std::string reply(
      world
          .request(
              "$JS.API.STREAM.RESTORE.A",
              R"({"config":{"name":"A","subjects":["A.>"],"allow_direct":true,"num_replicas":3}})")
          .payload());
  const std::size_t start = reply.find("$JS.SNAPSHOT");
  if (start == std::string::npos) {
    return {};
  }
  std::string subject = reply.substr(start, reply.find('"', start) - start);
  for (std::size_t at = 0; at < bytes.size(); at += chunk) {
    if (crashes && draw(world, 8) == 0) {
      crash_any(world);
    }
    const Frame ack = world.request(subject, bytes.substr(at, chunk));
    if (ack.subject.empty() || ack.body_size > 0) {
      return {};
    }
  }
  return subject;
}

// The stream appears whole or not at all, and a failed restore can be repeated.
void restore_with_crashes(SpaceWorld& world) {
  const std::string bytes =
      make_archive(draw(world, 2) == 0 ? archive::Format::tar : archive::Format::natsarc);
  if (const std::string subject = upload(world, bytes, true); !subject.empty()) {
    world.ask(subject, {});
    world.wait(microseconds(draw(world, 100U << world.random().below(10))));
    draw(world, 3) == 0 ? world.restart_all() : crash_any(world);
  }
  world.eventually(seconds(90), "the restore cannot be repeated", [&] {
    if (mentions(world.request("$JS.API.STREAM.INFO.A", {}).payload(), R"("state")")) {
      return true;
    }
    const std::string subject = upload(world, bytes, false);
    return !subject.empty() && mentions(world.request(subject, {}).payload(), R"("state")");
  });
  world.wait(seconds(3));
  world.restart_all();
  wait_for_replicas(world, "A");
  require(message_count(world) == archived_messages, "the restored stream is incomplete");
  require(json_number(world.api("CONSUMER.INFO.A.C"), "num_pending") == archived_messages - 2,
          "the consumer lost its position");
  for (std::uint64_t sequence = 3; sequence <= 3 * archived_messages; sequence += 3) {
    const Frame got =
        world.request("$JS.API.DIRECT.GET.A", "{\"seq\":" + number_text(sequence) + "}");
    require(got.payload() == archived_payload(sequence), "a restored message differs");
  }
}

// ---- rubus recover ------------------------------------------------------------------------------

// The power fails during disk operation number `cut_at`; negative: never.
void run_recover(Node& node, std::int64_t cut_at) {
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
}

// Server 0, to which the client is connected, then leads the stream and the meta group.
void lead_from_first_server(SpaceWorld& world) {
  const std::string body = R"({"placement":{"preferred":"node0"}})";
  world.request("$JS.API.META.LEADER.STEPDOWN", body, SpaceWorld::operator_client);
  world.eventually(seconds(30), "the leadership does not move", [&] {
    world.request("$JS.API.STREAM.LEADER.STEPDOWN.A", body);
    world.wait(milliseconds(500));
    return world.leader_of("A") == 0;
  });
}

void recover_first_server(SpaceWorld& world) {
  for (Node& node : world.nodes()) {
    node.end(draw(world, 2) == 0);
  }
  run_recover(world.nodes()[0], draw(world, 20));
  run_recover(world.nodes()[0], -1);
  for (Node& node : world.nodes()) {
    if (node.number() != 0) {
      node.lose_files();
    }
    node.start_later(draw(world, 3'000'000));
  }
  wait_for_replicas(world, "A");
}

// The survivor logs a deletion that cannot commit, and then more messages.
void recover_after_uncommitted_deletion(SpaceWorld& world) {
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
void recover_during_update(SpaceWorld& world) {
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
void recover_after_committed_deletion(SpaceWorld& world) {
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
  require(!is_delivered || message_count(world) == 45, "a confirmed purge is undone");
  require(json_number(world.api("STREAM.NAMES"), "total") == 1, "a deleted stream is back");
}

// ---- membership ---------------------------------------------------------------------------------

void remove_a_server(SpaceWorld& world) {
  world.create_stream("A");
  store_messages(world, "A.x", 5 + world.random().below(200));
  Node& removed = world.nodes()[world.random().below(world.nodes().size())];
  const std::string name = "\"node" + number_text(removed.number()) + "\"";
  const bool is_down = draw(world, 2) == 0;
  if (is_down) {
    removed.end(false);
  }
  world.eventually(seconds(60), "the server cannot be removed", [&] {
    const Frame reply = world.request("$JS.API.SERVER.REMOVE", "{\"peer\":" + name + "}",
                                      SpaceWorld::operator_client);
    return mentions(reply.payload(), R"("success":true)") ||
           mentions(reply.payload(), "not a member");
  });
  world.wait(milliseconds(draw(world, 400)));
  crash_any(world);
  store_messages(world, "A.x", 20);
  wait_for_replicas(world, "A", name);
  world.wait(seconds(3));
  world.restart_all();
  wait_for_replicas(world, "A", name);
  world.verify("A");
}

std::uint64_t buffered_bytes(SpaceWorld& world) {
  std::uint64_t bytes = 0;
  for (Node& node : world.nodes()) {
    bytes += node.shell(0).shard().blocks().bytes_in_use();
  }
  return bytes;
}

// More snapshots than the memory budget admits at once. None keeps its buffer afterwards.
void replace_a_disk(SpaceWorld& world) {
  const std::string names = "ABCDEFGHIJKLMNOP";
  for (const char name : names) {
    world.create_stream({name});
  }
  for (int round = 0; round < 4; ++round) {
    for (const char name : names) {
      world.publish({{std::string{name} + ".x", 30'000}});
    }
  }
  world.restart_all();  // empties the caches of log entries
  const std::uint64_t buffered = buffered_bytes(world);
  Node& node = world.nodes()[world.random().below(3)];
  node.end(false);
  node.lose_files();
  node.start_later(3'000'000);
  world.wait(milliseconds(3000 + draw(world, 2000)));
  if (draw(world, 2) == 0) {
    crash_any(world);
  }
  for (const char name : names) {
    wait_for_replicas(world, {name});
    world.verify({name});
  }
  world.wait(seconds(3));  // for the crashed server to start
  // The journal keeps its cache until the leaders have spread and it has been idle for a while.
  world.eventually(seconds(120), "finished snapshots keep their buffers",
                   [&] { return buffered_bytes(world) < buffered + (1U << 20U); });
}

// Leaders with slow disks step down during a transfer, which then starts again. Afterwards the
// follower alone must have every message.
void interrupt_a_snapshot(SpaceWorld& world) {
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

struct Task {
  const char* name;
  void (*play)(SpaceWorld&);
  std::uint32_t nodes;
  std::uint64_t store_mib = 4;  // a larger store saves fewer checkpoints
};

constexpr std::array<Task, 7> tasks = {{
    {"restore with crashes", restore_with_crashes, 3},
    {"recover after an uncommitted deletion", recover_after_uncommitted_deletion, 3},
    {"recover after a committed deletion", recover_after_committed_deletion, 3, 256},
    {"recover during an update", recover_during_update, 3},
    {"remove a server", remove_a_server, 4},
    {"replace a disk", replace_a_disk, 3},
    {"interrupt a snapshot", interrupt_a_snapshot, 3},
}};

bool play_task(std::uint64_t seed, bool prints_logs) {
  const Task& task = tasks[seed % tasks.size()];
  SpaceWorld world({.seed = seed,
                    .nodes = task.nodes,
                    .append_only = seed / tasks.size() % 2 == 1,
                    .store_bytes = task.store_mib << 20U,
                    .prints_logs = prints_logs,
                    .has_operator = true,
                    .memory_mb = 32});
  try {
    world.wait(seconds(3));
    task.play(world);
    return true;
  } catch (const std::logic_error& failure) {
    std::printf("seed %s: %s: %s\n", number_text(seed).c_str(), task.name, failure.what());
    for (Node& node : world.nodes()) {
      node.abandon();
    }
    return false;
  }
}

}  // namespace
}  // namespace rubus::sim

int main(int count, char** arguments) {
  const bool is_single = count == 3 && std::string_view(arguments[1]) == "--seed";
  const auto seeds = rubus::parse_unsigned(count > 1 ? arguments[1] : "120");
  const auto first = rubus::parse_unsigned(count > 2 ? arguments[2] : "1");
  if (count > 3 || !first || (!seeds && !is_single)) {
    std::puts("usage: operations_simulation [COUNT [FIRST]] | --seed N");
    return 2;
  }
  bool has_passed = true;
  for (std::uint64_t seed = *first; seed < *first + seeds.value_or(1); ++seed) {
    has_passed = rubus::sim::play_task(seed, is_single) && has_passed;
  }
  return has_passed ? 0 : 1;
}
