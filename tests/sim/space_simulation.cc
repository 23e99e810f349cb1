// Seeded workloads on finite disks, with liveness checks.
//
//   space_simulation [COUNT [FIRST [WORD]]]   plays seeds; with WORD, only workloads so named
//   space_simulation --seed N                 plays one seed and prints the servers' logs
//
// Consecutive seeds go through all workloads on one node and on three, in both journal modes.
#include <algorithm>
#include <array>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "tests/sim/space_world.h"

namespace rubus::sim {
namespace {

constexpr std::size_t batch_bytes = std::size_t{32} << 10U;
constexpr std::size_t message_overhead = 30;  // as max_file_store counts it

std::string max_bytes(std::uint64_t bytes) { return ",\"max_bytes\":" + number_text(bytes); }

std::vector<Publish> batch_for(const std::string& stream) {
  return std::vector<Publish>(16, {stream + ".x", 2000});
}

// Publishes `bytes` of the messages that `next` makes. Every one has to be stored.
void store_all(SpaceWorld& world, std::uint64_t bytes, const std::function<Publish()>& next) {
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

void store_all(SpaceWorld& world, std::uint64_t bytes, const std::string& stream) {
  store_all(world, bytes, [&stream] { return Publish{stream + ".x", 2000}; });
}

void await_publishing(SpaceWorld& world, const std::string& stream) {
  world.eventually(seconds(20), "publishing does not resume",
                   [&] { return world.publish(batch_for(stream)).failure.empty(); });
}

void await_space(SpaceWorld& world, std::uint64_t bytes) {
  world.eventually(seconds(20), "disk space does not return",
                   [&] { return world.most_used_bytes() <= bytes; });
}

void verify_retained(SpaceWorld& world, const std::string& stream) {
  world.verify(stream, json_number(world.api("STREAM.INFO." + stream), "first_seq"));
}

// Proves that `node` has caught up: it leads the stream and serves its messages.
void verify_on(SpaceWorld& world, std::uint32_t node, const std::string& stream) {
  world.eventually(seconds(30), "a replica does not catch up", [&] {
    world.request("$JS.API.STREAM.LEADER.STEPDOWN." + stream,
                  R"({"placement":{"preferred":"node)" + std::to_string(node) + "\"}}");
    world.wait(seconds(2));
    return world.leader_of(stream) == node;
  });
  verify_retained(world, stream);
}

// ---- what fits max_file_store fits the disk -----------------------------------------------------

void mixed_lifetimes(SpaceWorld& world) {
  const std::uint64_t store = world.setup().store_bytes;
  const std::uint64_t lasting = 55 + world.random().below(35);  // per cent
  const std::size_t size = 300 + world.random().below(12'000);
  world.create_stream("A", max_bytes(store - store / 64));
  world.create_stream("R", max_bytes(store / 64));
  store_all(world, store * 120 / lasting, [&] {
    return Publish{world.random().below(100) < lasting ? "A.x" : "R.x", size};
  });
  verify_retained(world, "A");
}

void tiny_messages(SpaceWorld& world) {
  const std::size_t size = 16 + world.random().below(80);
  world.create_stream("A");
  store_all(world, world.setup().store_bytes - 200, [&] { return Publish{"A.x", size}; });
  world.verify("A");
}

// In one stream, few large messages are replaced and many small ones stay.
void mixed_sizes(SpaceWorld& world) {
  world.create_stream("K", R"(,"max_msgs_per_subject":1)");
  std::uint64_t count = 0;
  store_all(world, world.setup().store_bytes * 2, [&count] {
    return ++count % 24 == 0 ? Publish{"K.hot", 8000} : Publish{"K." + number_text(count), 100};
  });
}

// In a cluster one follower misses a whole turn of the ring, and has no space for two.
void ring_of_the_whole_store(SpaceWorld& world) {
  const std::uint64_t store = world.setup().store_bytes;
  world.create_stream("A", max_bytes(store));
  store_all(world, store, "A");
  if (world.setup().nodes == 1) {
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

void purge_when_quiet(SpaceWorld& world) {
  world.create_stream("A");
  store_all(world, world.setup().store_bytes / 2, "A");
  world.wait(seconds(2));
  world.api("STREAM.PURGE.A");
  await_space(world, world.setup().store_bytes / 16);
}

// Each election writes an entry into the log of an idle stream.
void elections_of_an_idle_stream(SpaceWorld& world) {
  world.create_stream("I");
  world.create_stream("R", max_bytes(4096));
  for (int round = 0; round < 24; ++round) {
    world.api(round % 2 == 0 ? "STREAM.LEADER.STEPDOWN.I" : "STREAM.INFO.I");
    world.wait(milliseconds(300));
    store_all(world, batch_bytes, "R");
  }
  await_space(world, world.setup().store_bytes / 16);
}

// One flush for each message: an append-only journal starts about 250 files.
void trickle(SpaceWorld& world) {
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
void compact_everything(SpaceWorld& world) {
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
void fill_disks(SpaceWorld& world) {
  const bool is_sudden = world.random().below(3) != 0;
  store_all(world, world.setup().store_bytes / 3, "A");
  if (world.random().below(2) == 0) {
    compact_everything(world);
  }
  const std::uint64_t spared = world.leader_of("A") + world.random().below(2) * 3;
  for (Node& node : world.nodes()) {
    if (node.number() != spared || world.setup().nodes == 1) {
      is_sudden ? node.disk(0).fill() : node.disk(0).set_room(world.volume_bytes() / 2);
    }
  }
  world.publish(std::vector<Publish>(64, {"A.x", 2000}), microseconds(100));
  int unanswered = 0;
  for (int refused = 0; refused < 5;) {
    const PublishCounts counts = world.publish(batch_for("A"));
    unanswered += counts.stored + counts.refused < batch_for("A").size() ? 1 : 0;
    require(unanswered < 3, "a full disk is not reported to publishers: " + counts.failure);
    refused += counts.refused > 0 ? 1 : 0;
    world.wait(milliseconds(counts.failure.empty() ? 0 : 500));
  }
}

void full_then(SpaceWorld& world, const std::string& settings,
               const std::function<void()>& remedy) {
  world.create_stream("A", settings);
  world.create_stream("B");
  store_all(world, batch_bytes, "B");
  fill_disks(world);
  if (world.random().below(2) == 0) {
    world.restart_all();
  }
  remedy();
  await_space(world, world.setup().store_bytes / 8);
  world.wait(seconds(3));
  store_all(world, world.setup().store_bytes / 8, "B");
  world.verify("B");
}

void full_then_purge(SpaceWorld& world) {
  full_then(world, {}, [&world] {
    world.verify("A");
    world.api("STREAM.PURGE.A");
  });
}

void full_then_delete(SpaceWorld& world) {
  full_then(world, {}, [&world] { world.api("STREAM.DELETE.A"); });
}

void full_then_expiry(SpaceWorld& world) {
  full_then(world, R"(,"max_age":30000000000)", [&world] { world.wait(seconds(30)); });
}

void full_then_acks(SpaceWorld& world) {
  full_then(world, R"(,"retention":"workqueue")", [&world] {
    world.api("CONSUMER.CREATE.A.C", R"({"stream_name":"A","config":{"durable_name":"C",)"
                                     R"("ack_policy":"explicit","ack_wait":2000000000}})");
    world.eventually(seconds(60), "a work queue cannot be emptied", [&world] {
      for (bool has_more = true; has_more;) {
        const Frame next = world.request("$JS.API.CONSUMER.MSG.NEXT.A.C", R"({"no_wait":true})");
        has_more = !next.reply.empty() && !world.request(next.reply, {}).subject.empty();
      }
      return json_number(world.api("STREAM.INFO.A"), "messages") == 0;
    });
  });
}

// The stream goes on without the full node, which catches up once a purge has made space.
void one_full_node(SpaceWorld& world) {
  const std::uint64_t store = world.setup().store_bytes;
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

struct Workload {
  const char* name;
  void (*play)(SpaceWorld&);
  std::uint32_t nodes = 0;  // 0: by seed
  std::uint64_t store_mib = 4;
};

constexpr std::array<Workload, 12> workloads = {{
    {"full, then purge", full_then_purge},
    {"full, then delete", full_then_delete},
    {"full, then expiry", full_then_expiry},
    {"full, then acks", full_then_acks},
    {"one full node", one_full_node, 3},
    {"purge when quiet", purge_when_quiet},
    {"elections of an idle stream", elections_of_an_idle_stream, 3},
    {"ring of the whole store", ring_of_the_whole_store},
    {"mixed lifetimes", mixed_lifetimes},
    {"mixed sizes", mixed_sizes},
    {"tiny messages", tiny_messages},
    {"trickle", trickle, 1, 1024},
}};

bool play_seed(std::uint64_t seed, std::string_view word, bool prints_logs) {
  const Workload& workload = workloads[(seed - 1) % workloads.size()];
  if (std::string_view(workload.name).find(word) == std::string_view::npos) {
    return true;
  }
  const std::uint64_t round = (seed - 1) / workloads.size();
  const std::uint32_t by_seed = round % 2 == 0 ? 3 : 1;
  const SpaceSetup setup{seed, workload.nodes != 0 ? workload.nodes : by_seed,
                         (round + 1) / 2 % 2 == 1, workload.store_mib << 20U, prints_logs};
  SpaceWorld world(setup);
  try {
    workload.play(world);
    return true;
  } catch (const std::logic_error& failure) {
    std::printf("seed %s: %s, %u nodes, %s: %s\n", number_text(seed).c_str(), workload.name,
                setup.nodes, setup.append_only ? "append-only" : "in place", failure.what());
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
  const auto seeds = rubus::parse_unsigned(count > 1 ? arguments[1] : "48");
  const auto first = rubus::parse_unsigned(count > 2 ? arguments[2] : "1");
  if (count > 4 || !first || (!seeds && !is_single)) {
    std::puts("usage: space_simulation [COUNT [FIRST [WORD]]] | --seed N");
    return 2;
  }
  for (std::uint64_t seed = *first; seed < *first + seeds.value_or(1); ++seed) {
    if (!rubus::sim::play_seed(seed, count > 3 ? arguments[3] : "", is_single)) {
      return 1;
    }
  }
  return 0;
}
