// Purges, lowered limits and expiry that remove much of an aged stream at once.
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/tasks/aged_cluster.h"

namespace rubus::sim {
namespace {

using Selection = ReadingModel::Filter;

void purge(AgedCluster& cluster, const std::string& request, std::uint64_t expected) {
  cluster.begin("the purge " + request);
  const std::uint64_t purged = number_in(cluster.api("STREAM.PURGE.A", request), "purged");
  cluster.check(purged == expected,
                number_text(purged) + " messages are purged instead of " + number_text(expected));
  cluster.require_model();
}

std::string filter_field(const Selection& selection) {
  return R"({"filter":")" + selection.subject() + "\"";
}

void purge_bucket(AgedCluster& cluster) {
  cluster.begin("a filtered purge of the bucket");
  cluster.check(number_in(cluster.api("STREAM.PURGE.B", R"({"filter":"B.0.*"})"), "purged") ==
                    AgedCluster::keys_per_group,
                "it removes other keys");
  cluster.begin("a purge of the bucket");
  cluster.check(number_in(cluster.api("STREAM.PURGE.B"), "purged") ==
                    cluster.keys() - AgedCluster::keys_per_group,
                "it leaves keys");
}

void purge_aged_data(TaskWorld& world) {
  AgedCluster cluster(world);
  ReadingModel& model = cluster.model();
  cluster.store_readings();
  cluster.store_bucket();
  cluster.cause_checkpoints();
  const std::uint64_t first = cluster.below(ReadingModel::devices);
  const Selection device = Selection::device(first);
  purge(cluster, filter_field(device) + "}", model.remove_before(device));
  const Selection emptied = Selection::floor(first + 1);
  purge(cluster, filter_field(emptied) + "}", model.remove_before(emptied));
  const Selection thinned = Selection::floor(first + 2);
  const std::uint64_t keep = 1 + cluster.below(cluster.readings() / 40);
  purge(cluster, filter_field(thinned) + R"(,"keep":)" + number_text(keep) + "}",
        model.keep_last(thinned, keep));
  const Selection shortened = Selection::floor(first + 3);
  const std::uint64_t middle = cluster.readings() / 2 + cluster.below(cluster.readings() / 4);
  purge(cluster, filter_field(shortened) + R"(,"seq":)" + number_text(middle) + "}",
        model.remove_before(shortened, middle));
  purge(cluster, R"({"seq":)" + number_text(middle / 2) + "}", model.remove_before({}, middle / 2));
  purge_bucket(cluster);
  cluster.cause_checkpoints();
  cluster.restart_somehow();
  cluster.require_model();
  // Both also remove messages of the sensor. The first keeps only such messages.
  const std::string request = one_in(world, 2) ? R"({"keep":1})" : "{}";
  cluster.begin("the purge " + request);
  world.wait(seconds(1));
  const std::uint64_t purged = number_in(cluster.api("STREAM.PURGE.A", request), "purged");
  cluster.check(purged >= model.remove_before({}), "too few messages are purged");
  cluster.require_model();
  cluster.cause_checkpoints();
}

// Lowers a limit to a share of what the stream holds, and lifts it once the stream complies. The
// sensor's messages count too, so the stream says where it now begins.
void lower_total(AgedCluster& cluster, const std::string& limit, const std::string& total) {
  cluster.begin("a lower " + limit);
  const auto stored = [&] { return number_in(cluster.api("STREAM.INFO.A"), total); };
  const std::uint64_t most = stored() * (60 + cluster.below(20)) / 100;
  cluster.api("STREAM.UPDATE.A",
              AgedCluster::stream_request("A", ",\"" + limit + "\":" + number_text(most)));
  cluster.wait_until("the stream stays above its limit", [&] { return stored() <= most; });
  cluster.check(stored() >= most - most / 100, "the stream removes too much");
  cluster.api("STREAM.UPDATE.A", AgedCluster::stream_request("A", ""));
  cluster.model().remove_before({}, number_in(cluster.api("STREAM.INFO.A"), "first_seq"));
  cluster.require_model();
}

void lower_limits(TaskWorld& world) {
  AgedCluster cluster(world);
  cluster.store_readings();
  // Its count of pending messages has to follow each removal.
  cluster.answer(cluster.ask_for_consumer(
      "A", "C", R"("durable_name":"C","ack_policy":"explicit","filter_subject":"A.f1.*")"));
  cluster.cause_checkpoints();
  lower_total(cluster, "max_msgs", "messages");
  lower_total(cluster, "max_bytes", "bytes");
  cluster.restart_somehow();
  cluster.begin("a lower max_msgs_per_subject");
  const std::uint64_t most = 1 + cluster.below(1 + cluster.readings() / ReadingModel::devices / 10);
  cluster.api("STREAM.UPDATE.A",
              AgedCluster::stream_request("A", R"(,"max_msgs_per_subject":)" + number_text(most)));
  for (std::uint64_t device = 0; device < ReadingModel::devices; ++device) {
    cluster.model().keep_last(Selection::device(device), most);
  }
  cluster.require_model();
  cluster.check(number_in(cluster.api("CONSUMER.INFO.A.C"), "num_pending") ==
                    cluster.model().sequences(Selection::floor(1)).size(),
                "a consumer counts removed messages");
  cluster.cause_checkpoints();
}

void stop_all_for(AgedCluster& cluster, const std::string& phase, Duration time) {
  TaskWorld& world = cluster.world();
  cluster.survive(phase, [&] {
    for (Node& node : world.nodes()) {
      node.end(false);
      node.start_later(time.nanoseconds / 1000);
    }
    world.wait(time);
  });
}

// The readings of two floors expire while the cluster runs, and those of three while it is stopped.
// max_age removes the rest during a second stop.
void expire_aged_data(TaskWorld& world) {
  AgedCluster cluster(world, R"(,"allow_msg_ttl":true)");
  // Longer than it takes to store the readings.
  const auto unit_s = static_cast<std::int64_t>(15 + cluster.readings() / 10'000);
  const auto ttl = [](std::int64_t time_s) {
    return "Nats-TTL: " + std::to_string(time_s) + "\r\n";
  };
  const auto expire_floors = [&cluster](std::uint64_t end) {
    for (std::uint64_t floor = 0; floor < end; ++floor) {
      cluster.model().remove_before(Selection::floor(floor));
    }
    cluster.require_model();
  };
  const std::string max_age = std::to_string(seconds(10 * unit_s).nanoseconds);
  cluster.api("STREAM.UPDATE.A",
              AgedCluster::stream_request("A", R"(,"allow_msg_ttl":true,"max_age":)" + max_age));
  cluster.store_readings([&](std::uint64_t sequence) {
    const std::uint64_t floor = sequence % ReadingModel::floors;
    return floor < 2 ? ttl(unit_s) : floor < 5 ? ttl(5 * unit_s) : "";
  });
  cluster.cause_checkpoints();
  cluster.begin("the expiry of TTLs");
  world.wait(seconds(unit_s));
  expire_floors(2);
  stop_all_for(cluster, "a start after TTLs have ended", seconds(4 * unit_s));
  expire_floors(5);
  cluster.cause_checkpoints();
  stop_all_for(cluster, "a start after max_age has passed", seconds(6 * unit_s));
  expire_floors(ReadingModel::floors);
  cluster.cause_checkpoints();
}

// Each key has a TTL of its own.
void free_large_tables(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t keys = cluster.readings() / 2;
  const auto store_keys = [&] {
    cluster.begin("keys with TTLs");
    cluster.store(keys, [](std::uint64_t number) {
      return AgedCluster::Message{AgedCluster::key_subject(number), "", "Nats-TTL: 24h\r\n"};
    });
  };
  cluster.api("STREAM.CREATE.B", AgedCluster::stream_request("B", R"(,"allow_msg_ttl":true)"));
  store_keys();
  cluster.begin("a purge of all keys");
  cluster.check(number_in(cluster.api("STREAM.PURGE.B"), "purged") == keys, "it leaves keys");
  store_keys();
  cluster.restart_somehow();
  cluster.check(number_in(cluster.api("STREAM.INFO.B"), "num_subjects") == keys, "keys are lost");
  cluster.begin("the deletion of the bucket");
  cluster.api("STREAM.DELETE.B");
  cluster.cause_checkpoints();
}

void free_memory_stream(TaskWorld& world) {
  AgedCluster cluster(world);
  const std::uint64_t count = 2 * cluster.readings();
  const auto fill = [&] {
    cluster.begin("messages in memory");
    cluster.store(count, [](std::uint64_t number) {
      return AgedCluster::Message{"M.x", number_text(number)};
    });
  };
  cluster.api("STREAM.CREATE.M", AgedCluster::stream_request("M", R"(,"storage":"memory")"));
  fill();
  cluster.begin("purges of a memory stream");
  cluster.api("STREAM.PURGE.M", R"({"keep":)" + number_text(count / 2) + "}");
  cluster.check(number_in(cluster.api("STREAM.PURGE.M"), "purged") == count / 2,
                "the wrong number of messages is purged");
  world.wait(seconds(1));
  fill();
  cluster.begin("the deletion of a memory stream");
  cluster.api("STREAM.DELETE.M");
  world.wait(seconds(1));
}

}  // namespace

std::vector<Task> aged_removal_tasks() {
  return on_small_pods({
      {.name = "aged/purges", .play = purge_aged_data},
      {.name = "aged/limits", .play = lower_limits},
      {.name = "aged/expiry", .play = expire_aged_data},
      {.name = "aged/deletion", .play = free_large_tables},
      {.name = "aged/memory_stream", .play = free_memory_stream},
  });
}

}  // namespace rubus::sim
