#include "sim/tasks/memory_steps.h"

#include <charconv>
#include <system_error>

#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::uint64_t chunk_messages = 250;

// Only the last message asks for an acknowledgement.
PublishCounts publish_chunk(TaskWorld& world, const SubjectOf& subject, std::uint64_t first,
                            std::size_t bytes = 8) {
  for (std::uint64_t number = first; number + 1 < first + chunk_messages; ++number) {
    world.send({subject(number), {}, {}, std::string(bytes, 'x')});
  }
  return world.publish({{subject(first + chunk_messages - 1), bytes}});
}

// The sum of the series of a metric whose labels contain `label`.
std::uint64_t metric_sum(std::string_view metrics, const std::string& name,
                         std::string_view label = {}) {
  std::uint64_t sum = 0;
  for (std::size_t at = 0; (at = metrics.find("\n" + name, at)) != std::string_view::npos;) {
    const std::size_t end = metrics.find('\n', ++at);
    const std::string_view line = metrics.substr(at, end - at);
    const std::string_view text = line.substr(line.rfind(' ') + 1);
    double value = 0;  // from a million on, it has an exponent
    require(std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc(),
            "a metric is not a number: " + std::string(line));
    sum += mentions(line, label) ? static_cast<std::uint64_t>(value) : 0;
  }
  return sum;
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

}  // namespace

SubjectOf long_subjects(const std::string& stream, std::uint64_t distinct, std::size_t length) {
  return [prefix = stream + "." + std::string(length, 's') + ".", distinct](std::uint64_t number) {
    return prefix + number_text(number % distinct);
  };
}

std::string deep_subjects(const std::string& stream) {
  std::string list = "[";
  for (std::uint64_t number = 0; number < 50; ++number) {
    list += '"' + stream + "." + number_text(number) + R"(.a.b.c.d.e.f.g.h.i.j.k.l.m.n.o.p.*",)";
  }
  list.back() = ']';
  return list;
}

void publish_many(TaskWorld& world, const SubjectOf& subject, std::uint64_t count,
                  std::size_t bytes) {
  for (std::uint64_t first = 0; first < count; first += chunk_messages) {
    world.eventually(seconds(20), "publishing stops after " + number_text(first) + " messages",
                     [&] { return publish_chunk(world, subject, first, bytes).stored == 1; });
  }
}

std::uint64_t fill_until_refused(TaskWorld& world, const SubjectOf& key) {
  std::uint64_t keys = 0;
  for (PublishCounts counts; counts.refused == 0; keys += counts.stored * chunk_messages) {
    counts = publish_chunk(world, key, keys);
    require(counts.stored + counts.refused == 1, "a new key fails: " + counts.failure);
  }
  return keys;
}

std::uint64_t stream_state_bytes(TaskWorld& world) {
  const std::string metrics = world.monitor(world.nodes()[0], "/metrics");
  const std::uint64_t charged = metric_sum(metrics, "rubus_memory_used_bytes", "streams");
  const std::uint64_t cached = metric_sum(metrics, "rubus_jetstream_index_cache_bytes");
  require(charged > cached, "the metrics do not show the memory of streams");
  return charged - cached;
}

void require_charged(TaskWorld& world, const std::string& what, const std::function<void()>& grow) {
  const auto measure = [&world] {
    world.wait(seconds(3));  // for the census
    const BlockPool& pool = world.nodes()[0].shell(0).shard().blocks();
    const std::uint64_t live = HeapMeter::of_node(0).live_bytes();  // 0 under sanitizers
    const std::uint64_t allocated = live == 0 ? 0 : live - pool.kept_bytes() - pool.bytes_in_use();
    std::string varz = world.monitor(world.nodes()[0], "/varz");
    varz.erase(0, varz.find("memory_budget"));
    std::erase(varz, ' ');
    const std::uint64_t charged = number_in(varz, "used") - number_in(varz, "buffers");
    return std::pair(static_cast<std::int64_t>(charged), static_cast<std::int64_t>(allocated));
  };
  const auto before = measure();
  grow();
  const auto after = measure();
  const std::int64_t charged = after.first - before.first;
  const std::int64_t allocated = after.second - before.second;
  require(allocated <= charged + charged / 8, what + " take " + std::to_string(allocated) +
                                                  " bytes, but are charged " +
                                                  std::to_string(charged));
}

void require_within_budget(TaskWorld& world) {
  for (Node& node : world.nodes()) {
    const std::string metrics = world.monitor(node, "/metrics");
    const std::uint64_t charged = metric_sum(metrics, "rubus_memory_used_bytes");
    require(charged > 0, "the metrics do not show the use of the memory budget");
    require(charged <= node.options(0).memory_budget,
            "node " + number_text(node.number()) + " has charged " + number_text(charged >> 10U) +
                " KiB, which is more than its budget");
    // Operations in progress may keep a few pages more.
    const std::uint64_t cache_max =
        (node.options(0).jetstream.has_index_cache ? node.options(0).memory_budget / 12 : 0) +
        (std::uint64_t{64} << 10U);
    const std::uint64_t cached = metric_sum(metrics, "rubus_jetstream_index_cache_bytes");
    require(cached <= cache_max, "the index cache of node " + number_text(node.number()) +
                                     " holds " + number_text(cached >> 10U) +
                                     " KiB, which is more than its share");
  }
}

void add_consumer(TaskWorld& world, const std::string& name, const std::string& settings) {
  world.api("CONSUMER.CREATE.A." + name,
            R"({"stream_name":"A","config":{"durable_name":")" + name + "\"," + settings + "}}");
}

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

Node& follower_of(TaskWorld& world) {
  return world.nodes()[(world.leader_of("A") + 1 + world.random().below(2)) % 3];
}

void replace_a_volume(TaskWorld& world) {
  world.inject({FaultKind::wipe, {follower_of(world).number()}, {}, 1'000'000, 0});
  world.end_faults();
  wait_for_replicas(world, "A");
}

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

}  // namespace rubus::sim
