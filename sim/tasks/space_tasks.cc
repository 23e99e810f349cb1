// Workloads on finite disks. They require every message that fits to be stored at once, so they
// run without random faults.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

constexpr std::size_t batch_bytes = std::size_t{32} << 10U;
constexpr std::size_t message_overhead = 30;  // as max_file_store counts it

std::string max_bytes(std::uint64_t bytes) { return ",\"max_bytes\":" + number_text(bytes); }

std::vector<Publish> batch_for(const std::string& stream) {
  return std::vector<Publish>(16, {stream + ".x", 2000});
}

// Publishes `bytes` of the messages that `next` makes. Every one has to be stored.
void store_all(TaskWorld& world, std::uint64_t bytes, const std::function<Publish()>& next) {
  for (std::uint64_t sent = 0; sent < bytes;) {
    std::vector<Publish> batch;
    for (const std::uint64_t end = std::min(bytes, sent + batch_bytes); sent < end;) {
      batch.push_back(next());
      sent += batch.back().subject.size() + batch.back().bytes + message_overhead;
    }
    const PublishCounts counts = world.publish(batch);
    require(counts.stored == batch.size(),
            "a message that fits fails after " + number_text(sent) + " bytes: " + counts.failure);
  }
}

void store_all(TaskWorld& world, std::uint64_t bytes, const std::string& stream) {
  store_all(world, bytes, [&stream] { return Publish{stream + ".x", 2000}; });
}

void await_publishing(TaskWorld& world, const std::string& stream) {
  world.eventually(seconds(20), "publishing does not resume",
                   [&] { return world.publish(batch_for(stream)).failure.empty(); });
}

void await_space(TaskWorld& world, std::uint64_t bytes) {
  world.eventually(seconds(20), "disk space does not return",
                   [&] { return world.most_used_bytes() <= bytes; });
}

void verify_retained(TaskWorld& world, const std::string& stream) {
  world.verify(stream, number_in(world.api("STREAM.INFO." + stream), "first_seq"));
}

// Proves that `node` has caught up: it leads the stream and serves its messages.
void verify_on(TaskWorld& world, std::uint32_t node, const std::string& stream) {
  move_leader(world, stream, node);
  verify_retained(world, stream);
}

// ---- what fits max_file_store fits the disk -----------------------------------------------------

void mixed_lifetimes(TaskWorld& world) {
  const std::uint64_t store = world.store_bytes();
  const std::uint64_t lasting = 55 + world.random().below(35);  // per cent
  const std::size_t size = 300 + world.random().below(12'000);
  world.create_stream("A", max_bytes(store - store / 64));
  world.create_stream("R", max_bytes(store / 64));
  store_all(world, store * 120 / lasting, [&] {
    return Publish{world.random().below(100) < lasting ? "A.x" : "R.x", size};
  });
  verify_retained(world, "A");
}

void tiny_messages(TaskWorld& world) {
  const std::size_t size = 16 + world.random().below(80);
  world.create_stream("A");
  store_all(world, world.store_bytes() - 200, [&] { return Publish{"A.x", size}; });
  world.verify("A");
}

// A follower that was away gets one record per message, which fit its disk only once packed.
void snapshot_of_tiny_messages(TaskWorld& world) {
  const std::size_t size = 16 + world.random().below(80);
  world.create_stream("A");
  Node& absent = world.nodes()[(world.leader_of("A") + 1) % 3];
  world.wait(seconds(1));
  absent.end(false);
  world.wait(seconds(3));
  store_all(world, world.store_bytes() - 200, [&] { return Publish{"A.x", size}; });
  absent.start_later(0);
  verify_on(world, absent.number(), "A");
}

// Fills nine tenths of the stores with small messages, and gives one follower an empty volume.
Node& replace_a_full_volume(TaskWorld& world, std::size_t size) {
  world.create_stream("A");
  store_all(world, world.store_bytes() / 10 * 9, [&] { return Publish{"A.x", size}; });
  Node& node = world.nodes()[(world.leader_of("A") + 1) % 3];
  node.end(false);
  node.lose_files();
  node.start_later(0);
  return node;
}

bool has_messages(TaskWorld& world, Node& node) {
  return node.is_listening() && number_in(world.monitor(node, "/jsz?streams=true"), "last_seq") > 0;
}

// A sample would miss a few lost messages at the point where a transfer continued.
void read_all_on(TaskWorld& world, std::uint32_t node) {
  verify_on(world, node, "A");
  add_consumer(world, "C", R"("ack_policy":"none","headers_only":true)");
  consume(world, "C", number_in(world.api("STREAM.INFO.A"), "messages"), false);
}

// The source of each packed segment counts against the quota for a while, which closes the store.
void refill_with_a_late_vacuum(TaskWorld& world) {
  Node& node = replace_a_full_volume(world, 30 + world.random().below(60));
  node.disk(0).set_quota(world.volume_bytes());
  world.eventually(seconds(600), "a replaced volume does not refill", [&] {
    node.disk(0).vacuum();
    world.wait(seconds(30));
    return has_messages(world, node);
  });
  node.disk(0).vacuum();
  read_all_on(world, node.number());
}

// No process lasts for half of the transfer. The stream changes meanwhile.
void refill_across_restarts(TaskWorld& world) {
  Node& node = replace_a_full_volume(world, 100 + world.random().below(400));
  for (const Node& other : world.nodes()) {
    world.stage().network.set_rate(other.number(), node.number(), 2'000'000);
  }
  for (std::uint64_t restarts = 0;; ++restarts) {
    require(restarts < 20, "a snapshot transfer starts from nothing after each restart");
    const std::uint64_t until = node.disk(0).written_bytes() + world.store_bytes() / 3;
    world.eventually(seconds(60), "a snapshot transfer stalls", [&] {
      return node.disk(0).written_bytes() >= until || has_messages(world, node);
    });
    if (has_messages(world, node)) {
      break;
    }
    node.end(one_in(world, 2));
    if (one_in(world, 2)) {
      world.api("STREAM.PURGE.A", R"({"seq":)" + number_text(100 * (restarts + 1)) + "}");
      store_all(world, world.store_bytes() / 256, "A");
    }
    node.start_later(draw(world, 8'000'000));
  }
  read_all_on(world, node.number());
}

// In one stream, few large messages are replaced and many small ones stay.
void mixed_sizes(TaskWorld& world) {
  world.create_stream("K", R"(,"max_msgs_per_subject":1)");
  std::uint64_t count = 0;
  store_all(world, world.store_bytes() * 2, [&count] {
    return ++count % 24 == 0 ? Publish{"K.hot", 8000} : Publish{"K." + number_text(count), 100};
  });
}

// In a cluster one follower misses a whole turn of the ring, and has no space for two.
void ring_of_the_whole_store(TaskWorld& world) {
  const std::uint64_t store = world.store_bytes();
  world.create_stream("A", max_bytes(store));
  store_all(world, store, "A");
  if (world.nodes().size() == 1) {
    store_all(world, store, "A");
    verify_retained(world, "A");
    return;
  }
  Node& absent = world.nodes()[(world.leader_of("A") + 1) % 3];
  absent.end(false);
  world.wait(seconds(3));
  store_all(world, store, "A");
  absent.start_later(0);
  verify_on(world, absent.number(), "A");
}

// ---- space returns ------------------------------------------------------------------------------

void purge_when_quiet(TaskWorld& world) {
  world.create_stream("A");
  store_all(world, world.store_bytes() / 2, "A");
  world.wait(seconds(2));
  world.api("STREAM.PURGE.A");
  await_space(world, world.store_bytes() / 16);
}

// Every segment holds some messages of B, so only compaction frees it.
void compact_after_read_errors(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("B");
  std::uint64_t count = 0;
  store_all(world, world.store_bytes() * 3 / 4, [&count] {
    return ++count % 8 == 0 ? Publish{"B.x", 200} : Publish{"A.x", 2000};
  });
  world.wait(seconds(2));
  const char* const variant = one_in(world, 2) ? "missing" : "";
  for (const Node& node : world.nodes()) {
    world.inject({FaultKind::unreadable, {node.number()}, variant, 70'000'000, 0});
  }
  world.api("STREAM.DELETE.A");
  world.wait(seconds(70));
  world.eventually(seconds(60), "disk space does not return after read errors",
                   [&] { return world.most_used_bytes() <= world.store_bytes() / 4; });
  world.verify("B");
}

// Each election writes an entry into the log of an idle stream.
void elections_of_an_idle_stream(TaskWorld& world) {
  world.create_stream("I");
  world.create_stream("R", max_bytes(4096));
  for (int round = 0; round < 24; ++round) {
    world.api(round % 2 == 0 ? "STREAM.LEADER.STEPDOWN.I" : "STREAM.INFO.I");
    world.wait(milliseconds(300));
    store_all(world, batch_bytes, "R");
  }
  await_space(world, world.store_bytes() / 16);
}

// One flush for each message: an append-only journal starts about 250 files.
void trickle(TaskWorld& world) {
  world.create_stream("A");
  for (int count = 0; count < 16'000; ++count) {
    require(world.publish({{"A.x", 64}}).stored == 1, "a single publish fails");
  }
  const std::size_t files = world.nodes().front().disk(0).files().size();
  require(files < 150, "small files are not merged: " + number_text(files));
  world.restart_all();
  world.verify("A");
}

// ---- full disks ---------------------------------------------------------------------------------

// Other files fill the disks for a moment. After that, compaction has nothing left to free.
void compact_everything(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    node.disk(0).fill();
  }
  world.publish(batch_for("A"));
  world.wait(seconds(3));
  for (Node& node : world.nodes()) {
    node.disk(0).set_room(world.volume_bytes());
  }
  await_publishing(world, "A");
  world.wait(seconds(3));
}

// Other files take half of each disk beforehand, or all that is free while messages are in flight.
// In half of the clusters the leader is spared.
void fill_disks(TaskWorld& world) {
  const bool is_sudden = world.random().below(3) != 0;
  store_all(world, world.store_bytes() / 3, "A");
  if (world.random().below(2) == 0) {
    compact_everything(world);
  }
  const std::uint64_t spared = world.leader_of("A") + world.random().below(2) * 3;
  for (Node& node : world.nodes()) {
    if (node.number() != spared || world.nodes().size() == 1) {
      is_sudden ? node.disk(0).fill() : node.disk(0).set_room(world.volume_bytes() / 2);
    }
  }
  const bool exceeds_reserve = one_in(world, 2);
  world.publish(std::vector<Publish>(exceeds_reserve ? 400 : 64, {"A.x", 2000}), microseconds(100));
  if (exceeds_reserve) {
    world.wait(seconds(1));
    world.api("STREAM.INFO.A");  // the store may have to open again
  }
  int unanswered = 0;
  for (int refused = 0; refused < 5;) {
    const PublishCounts counts = world.publish(batch_for("A"));
    unanswered += counts.stored + counts.refused < batch_for("A").size() ? 1 : 0;
    require(unanswered < 3, "a full disk is not reported to publishers: " + counts.failure);
    refused += counts.refused > 0 ? 1 : 0;
    world.wait(milliseconds(counts.failure.empty() ? 0 : 500));
  }
}

void full_then(TaskWorld& world, const std::string& settings, const std::function<void()>& remedy) {
  world.create_stream("A", settings);
  world.create_stream("B");
  store_all(world, batch_bytes, "B");
  fill_disks(world);
  if (world.random().below(2) == 0) {
    world.restart_all();
  }
  remedy();
  await_space(world, world.store_bytes() / 8);
  world.wait(seconds(3));
  store_all(world, world.store_bytes() / 8, "B");
  world.verify("B");
}

void full_then_purge(TaskWorld& world) {
  full_then(world, {}, [&world] {
    world.verify("A");
    world.api("STREAM.PURGE.A");
  });
}

void full_then_delete(TaskWorld& world) {
  full_then(world, {}, [&world] { world.api("STREAM.DELETE.A"); });
}

void full_then_expiry(TaskWorld& world) {
  full_then(world, R"(,"max_age":30000000000)", [&world] { world.wait(seconds(30)); });
}

void drain_work_queue(TaskWorld& world) {
  world.api("CONSUMER.CREATE.A.C", R"({"stream_name":"A","config":{"durable_name":"C",)"
                                   R"("ack_policy":"explicit","ack_wait":2000000000}})");
  world.eventually(seconds(60), "a work queue cannot be emptied", [&world] {
    for (bool has_more = true; has_more;) {
      const Frame next = world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", R"({"no_wait":true})");
      has_more = !next.reply.empty() && !world.request(next.reply, {}).subject.empty();
    }
    return number_in(world.api("STREAM.INFO.A"), "messages") == 0;
  });
}

void full_then_acks(TaskWorld& world) {
  full_then(world, R"(,"retention":"workqueue")", [&world] { drain_work_queue(world); });
}

// The first write that fails is a superblock, a second after the last flush. No file can be removed
// until it is written, while the acknowledgements take the reserve.
void full_before_a_superblock(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"workqueue")");
  store_all(world, world.store_bytes() / 2, "A");
  world.wait(seconds(3));
  store_all(world, 1, "A");
  world.wait(milliseconds(500));
  // Another program also takes the space of the older superblock.
  const std::uint64_t capacity = world.most_used_bytes() - 4096;
  for (Node& node : world.nodes()) {
    node.disk(0).set_room(capacity);
  }
  world.wait(milliseconds(550));
  drain_work_queue(world);
  await_space(world, world.store_bytes() / 8);
  await_publishing(world, "A");
}

// Each stream may have one message in flight, whatever its size.
void full_in_a_flood(TaskWorld& world) {
  std::vector<Publish> flood;
  for (const char name : std::string_view("ABCDEFGHIJKLMNOP")) {
    world.create_stream({name});
    flood.push_back({std::string{name} + ".x", 30'000});
  }
  store_all(world, world.store_bytes() / 3, "A");
  // A consumer's progress is no reason to keep the flood, also in an async stream.
  world.api("STREAM.CREATE.Z", R"({"name":"Z","subjects":["Z.x"],"persist_mode":"async"})");
  world.api("CONSUMER.CREATE.Z.C", R"({"stream_name":"Z","config":{"durable_name":"C",)"
                                   R"("ack_policy":"explicit"}})");
  store_all(world, 1, "Z");
  world.wait(seconds(2));
  world.request("$JS.API.CONSUMER.MSG.NEXT.Z.C", R"({"no_wait":true})");
  for (Node& node : world.nodes()) {
    node.disk(0).fill();
  }
  world.publish(flood);
  world.wait(seconds(2));
  if (one_in(world, 2)) {
    world.restart_all();
  }
  world.verify("A");
  world.api("STREAM.PURGE.A");
  await_publishing(world, "B");
}

// The followers find their disks full at the first message of a flood that their leader has already
// admitted. The others arrive one by one, and would take the whole reserve.
void flood_to_full_followers(TaskWorld& world) {
  constexpr std::string_view names = "ABCDEFGH";
  const auto leader = static_cast<std::uint32_t>(world.random().below(3));
  std::vector<Publish> flood;
  for (const char name : names) {
    world.create_stream({name});
    move_leader(world, {name}, leader);
    flood.push_back({std::string{name} + ".x", 30'000});
  }
  world.create_stream("Z");
  store_all(world, world.store_bytes() / 3, "Z");
  world.wait(seconds(2));
  for (Node& node : world.nodes()) {
    if (node.number() != leader) {
      world.stage().network.set_rate(leader, node.number(), 2'000'000);
    }
    if (node.number() != leader || one_in(world, 2)) {
      node.disk(0).fill();
    }
  }
  world.publish(flood);
  world.wait(seconds(2));
  if (one_in(world, 2)) {
    world.restart_all();
  }
  world.verify("Z");
  world.api("STREAM.PURGE.Z");
  for (const char name : names) {
    await_publishing(world, {name});
    world.verify({name});
  }
}

// These messages are acknowledged before they are written, so the store must not discard them.
void full_with_async_messages(TaskWorld& world) {
  world.api("STREAM.CREATE.A", R"({"name":"A","subjects":["A.x"],"allow_direct":true,)"
                               R"("persist_mode":"async"})");
  world.wait(seconds(2));
  Node& node = world.nodes().front();
  node.disk(0).fill();
  const std::size_t stored = world.publish(std::vector<Publish>(8, {"A.x", 30'000})).stored;
  require(stored > 0, "an async stream waits for its disk");
  world.wait(seconds(2));
  node.disk(0).set_room(world.volume_bytes());
  require(number_in(world.api("STREAM.INFO.A"), "messages") == stored,
          "a full disk loses acknowledged messages");
  await_publishing(world, "A");
  world.verify("A");
}

// Without its consumer, the stream would acknowledge messages and drop them.
void full_with_a_memory_consumer(TaskWorld& world) {
  world.create_stream("A", R"(,"retention":"interest")");
  world.api("CONSUMER.CREATE.A.C", R"({"stream_name":"A","config":{"durable_name":"C",)"
                                   R"("ack_policy":"explicit","mem_storage":true}})");
  world.wait(seconds(2));
  Node& node = world.nodes().front();
  node.disk(0).fill();
  world.publish(std::vector<Publish>(8, {"A.x", 30'000}));
  world.wait(seconds(2));
  node.disk(0).set_room(world.volume_bytes());
  await_publishing(world, "A");
  world.verify("A");
}

// The stream goes on without the full node, which catches up once a purge has made space.
void one_full_node(TaskWorld& world) {
  const std::uint64_t store = world.store_bytes();
  world.create_stream("A");
  store_all(world, store / 4, "A");
  Node& full = world.nodes()[(world.leader_of("A") + world.random().below(3) / 2) % 3];
  full.disk(0).fill();
  for (int round = 0; round < 4; ++round) {
    await_publishing(world, "A");
    world.wait(milliseconds(500));
  }
  store_all(world, store / 2, "A");
  world.verify("A");
  world.api("STREAM.PURGE.A");
  await_space(world, store / 8);
  store_all(world, batch_bytes, "A");
  verify_on(world, full.number(), "A");
}

}  // namespace

std::vector<Task> space_tasks() {
  std::vector<Task> tasks = {
      {.name = "space/full_then_purge", .play = full_then_purge, .nodes = {3, 1}},
      {.name = "space/full_then_delete", .play = full_then_delete, .nodes = {3, 1}},
      {.name = "space/full_then_expiry", .play = full_then_expiry, .nodes = {3, 1}},
      {.name = "space/full_then_acks", .play = full_then_acks, .nodes = {3, 1}},
      {.name = "space/full_at_rest", .play = full_before_a_superblock, .nodes = {3, 1}},
      {.name = "space/full_in_a_flood", .play = full_in_a_flood, .nodes = {3, 1}},
      {.name = "space/full_followers", .play = flood_to_full_followers, .nodes = {3}},
      {.name = "space/full_async", .play = full_with_async_messages, .nodes = {1}},
      {.name = "space/full_interest", .play = full_with_a_memory_consumer, .nodes = {1}},
      {.name = "space/one_full_node", .play = one_full_node, .nodes = {3}},
      {.name = "space/purge_when_quiet", .play = purge_when_quiet, .nodes = {3, 1}},
      {.name = "space/read_errors", .play = compact_after_read_errors, .nodes = {3, 1}},
      {.name = "space/elections", .play = elections_of_an_idle_stream, .nodes = {3}},
      {.name = "space/whole_store_ring", .play = ring_of_the_whole_store, .nodes = {3, 1}},
      {.name = "space/mixed_lifetimes", .play = mixed_lifetimes, .nodes = {3, 1}},
      {.name = "space/mixed_sizes", .play = mixed_sizes, .nodes = {3, 1}},
      {.name = "space/tiny_messages", .play = tiny_messages, .nodes = {3, 1}},
      {.name = "space/packed_snapshot", .play = snapshot_of_tiny_messages, .nodes = {3}},
      {.name = "space/late_vacuum",
       .play = refill_with_a_late_vacuum,
       .nodes = {3},
       .store_mib = 8,
       .configure = [](Scenario& scenario) { scenario.knobs.append_only = 1; }},
      {.name = "space/refill_restarts",
       .play = refill_across_restarts,
       .nodes = {3},
       .store_mib = 16},
      {.name = "space/trickle", .play = trickle, .nodes = {1}, .store_mib = 1024},
  };
  for (Task& task : tasks) {
    task.memory_mib = 256;
    task.has_random_faults = false;
    if (task.name.starts_with("space/full_")) {  // a slow disk has more writes in flight
      task.configure = [](Scenario& scenario) {
        scenario.knobs.disk_us = scenario.seed % 4 < 2 ? scenario.knobs.disk_us : 15'000;
      };
    }
  }
  return tasks;
}

}  // namespace rubus::sim
