// Readers that count, filter and list what an aged stream and a large bucket hold.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/tasks/aged_cluster.h"

namespace rubus::sim {
namespace {

using Filter = ReadingModel::Filter;

Filter any_filter(AgedCluster& cluster) {
  const std::uint64_t device = cluster.below(ReadingModel::devices);
  return cluster.below(3) == 0 ? Filter::device(device) : Filter::floor(device);
}

// Each payload is the sequence of its message.
void require_payloads(AgedCluster& cluster, const std::vector<Frame>& frames,
                      const std::vector<std::uint64_t>& expected) {
  std::vector<std::uint64_t> received;
  for (const Frame& frame : frames) {
    if (status_of(frame) == 0) {
      received.push_back(parse_unsigned(frame.payload()).value_or(0));
    }
  }
  cluster.check(received == expected, "a reader gets " + number_text(received.size()) +
                                          " messages that are not the expected " +
                                          number_text(expected.size()));
}

std::vector<std::uint64_t> first_of(std::vector<std::uint64_t> sequences, std::size_t count) {
  sequences.resize(std::min(sequences.size(), count));
  return sequences;
}

void start_filtered_consumers(AgedCluster& cluster, const std::string& prefix) {
  constexpr std::size_t batch = 50;
  struct Reader {
    std::string name;
    std::string inbox;
    std::vector<std::uint64_t> sequences;
  };
  cluster.begin("the start of ten filtered consumers");
  const Instant start = cluster.world().now();
  std::vector<Reader> readers;
  for (std::uint64_t number = 0; number < 10; ++number) {
    const Filter filter = any_filter(cluster);
    const std::uint64_t first = 1 + cluster.below(cluster.readings() / 2);
    const std::string name = prefix + number_text(number);
    const std::string inbox = cluster.ask_for_consumer(
        "A", name,
        R"("ack_policy":"none","inactive_threshold":600000000000,"filter_subject":")" +
            filter.subject() + R"(","deliver_policy":"by_start_sequence","opt_start_seq":)" +
            number_text(first));
    readers.push_back({name, inbox, cluster.model().sequences(filter, first)});
  }
  for (const Reader& reader : readers) {
    const std::uint64_t pending = number_in(cluster.answer(reader.inbox), "num_pending");
    cluster.check(pending == reader.sequences.size(), "num_pending is " + number_text(pending) +
                                                          " instead of " +
                                                          number_text(reader.sequences.size()));
  }
  cluster.expect_within(seconds(2), start, "a new consumer");
  cluster.begin("the pulls of filtered consumers");
  for (const Reader& reader : readers) {
    const std::vector<std::uint64_t> expected = first_of(reader.sequences, batch);
    cluster.ask("$JS.API.CONSUMER.MSG.NEXT.A." + reader.name, number_text(expected.size()));
    cluster.wait_until("a consumer does not deliver",
                       [&] { return cluster.messages(reader.name).size() >= expected.size(); });
    require_payloads(cluster, cluster.messages(reader.name), expected);
  }
}

// Returns the messages and the status that ends them.
const std::vector<Frame>& get_batch(AgedCluster& cluster, std::string_view stream,
                                    std::string_view request) {
  const std::string inbox =
      cluster.ask("$JS.API.DIRECT.GET." + std::string(stream), std::string(request));
  const std::vector<Frame>& frames = cluster.messages(inbox);
  cluster.wait_until("a batch does not end: " + std::string(request),
                     [&] { return !frames.empty() && status_of(frames.back()) != 0; });
  return frames;
}

void get_filtered_batch(AgedCluster& cluster) {
  constexpr std::size_t batch = 100;
  cluster.begin("a filtered batch");
  const Filter filter = any_filter(cluster);
  const std::uint64_t first = 1 + cluster.below(cluster.readings() / 2);
  const std::vector<std::uint64_t> stored = cluster.model().sequences(filter, first);
  const std::vector<Frame>& frames =
      get_batch(cluster, "A",
                R"({"seq":)" + number_text(first) + R"(,"batch":)" + number_text(batch) +
                    R"(,"next_by_subj":")" + filter.subject() + "\"}");
  require_payloads(cluster, frames, first_of(stored, batch));
  const Frame& end = frames.back();
  const std::string_view pending = header_value(
      std::string_view(end.raw).substr(end.body_begin, end.header_size), "Nats-Num-Pending");
  cluster.check(pending == number_text(stored.size() - (frames.size() - 1)),
                "a batch ends with a wrong count: " + end.raw);
}

void get_last_readings(AgedCluster& cluster) {
  cluster.begin("multi_last on the readings");
  const Filter floor = Filter::floor(cluster.below(ReadingModel::floors));
  const std::uint64_t last =
      ReadingModel::devices + cluster.below(cluster.readings() - ReadingModel::devices);
  std::vector<std::uint64_t> expected =
      cluster.model().sequences(floor, last + 1 - ReadingModel::devices);
  std::erase_if(expected, [last](std::uint64_t sequence) { return sequence > last; });
  require_payloads(cluster,
                   get_batch(cluster, "A",
                             R"({"multi_last":[")" + floor.subject() + R"("],"up_to_seq":)" +
                                 number_text(last) + "}"),
                   expected);
}

std::vector<std::uint64_t> numbers_from(std::uint64_t first, std::uint64_t count) {
  std::vector<std::uint64_t> numbers(count);
  std::ranges::generate(numbers, [&first] { return first++; });
  return numbers;
}

void watch_keys(AgedCluster& cluster, const std::string& name, const std::string& filter,
                const std::vector<std::uint64_t>& expected) {
  cluster.begin("a watcher of " + filter);
  const std::string info = cluster.answer(cluster.ask_for_consumer(
      "B", name,
      R"("ack_policy":"none","deliver_policy":"last_per_subject","mem_storage":true,)"
      R"("num_replicas":1,"filter_subject":")" +
          filter + R"(","deliver_subject":"push")"));
  cluster.check(number_in(info, "num_pending") == expected.size(), "a wrong count: " + info);
  cluster.wait_until("a watcher does not get its first values",
                     [&] { return cluster.messages(name).size() >= expected.size(); });
  require_payloads(cluster, cluster.messages(name), expected);
  cluster.api("CONSUMER.DELETE.B." + name);
}

void read_bucket(AgedCluster& cluster, const std::string& prefix) {
  const std::uint64_t group = cluster.below(cluster.keys() / AgedCluster::keys_per_group);
  const std::string filter = "B." + number_text(group) + ".*";
  const std::vector<std::uint64_t> in_group =
      numbers_from(group * AgedCluster::keys_per_group + 1, AgedCluster::keys_per_group);
  cluster.begin("multi_last on the bucket");
  require_payloads(cluster, get_batch(cluster, "B", R"({"multi_last":[")" + filter + "\"]}"),
                   in_group);
  cluster.begin("a get with a wildcard");
  const std::string key = number_text(in_group.front());
  cluster.check(cluster.api("DIRECT.GET.B", R"({"last_by_subj":"B.*.)" + key + "\"}") == key,
                "it finds another key");
  cluster.begin("a list of the keys");
  cluster.check(number_in(cluster.api("STREAM.INFO.B", R"({"subjects_filter":")" + filter + "\"}"),
                          "total") == in_group.size(),
                "it has a wrong total");
  watch_keys(cluster, prefix + "group", filter, in_group);
  watch_keys(cluster, prefix + "all", "B.>", numbers_from(1, cluster.keys()));
}

void read_everything(AgedCluster& cluster, const std::string& prefix) {
  start_filtered_consumers(cluster, prefix);
  for (int round = 0; round < 2; ++round) {
    get_filtered_batch(cluster);
    get_last_readings(cluster);
  }
  read_bucket(cluster, prefix);
}

void read_aged_data(TaskWorld& world) {
  AgedCluster cluster(world);
  cluster.store_readings();
  cluster.store_bucket();
  read_everything(cluster, "warm");
  cluster.cause_checkpoints();
  cluster.restart_somehow();
  read_everything(cluster, "cold");
}

}  // namespace

std::vector<Task> aged_read_tasks() {
  return on_small_pods({{.name = "aged/reads", .play = read_aged_data}});
}

}  // namespace rubus::sim
