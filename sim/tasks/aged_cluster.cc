#include "sim/tasks/aged_cluster.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/history/event.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {
namespace {

constexpr std::int64_t link_bytes_per_second = 12'500'000;  // 100 Mbit/s
constexpr Duration sensor_interval = milliseconds(100);
constexpr Duration sensor_wait_max = milliseconds(500);
constexpr Duration poll_interval = milliseconds(5);
constexpr Duration result_timeout = seconds(60);

// At the metered default, a scan of the readings or of the keys takes several times the bound.
std::uint64_t reading_count(const Knobs& knobs) {
  if (knobs.readings > 0) {
    return static_cast<std::uint64_t>(knobs.readings);
  }
  return knobs.metered != 0 ? 200'000 : 4000;
}

void configure_small_pods(Scenario& scenario) {
  Knobs& knobs = scenario.knobs;
  knobs.cpu_millicores = 200;
  knobs.disk_us = 2000;
  knobs.index_cache = 1;
  // As in io/shard/batch_limit.h and the default configuration.
  knobs.read_bytes = 65'536;
  knobs.write_bytes = 0;
  knobs.peer_write_deadline_ms = 10'000;
}

}  // namespace

std::vector<Task> on_small_pods(std::vector<Task> tasks) {
  for (Task& task : tasks) {
    task.nodes = {task.nodes.front()};
    task.store_mib = 480;
    task.memory_mib = 256;
    task.has_random_faults = false;
    task.configure = [own = task.configure](Scenario& scenario) {
      configure_small_pods(scenario);
      if (own != nullptr) {
        own(scenario);
      }
    };
  }
  return tasks;
}

AgedCluster::AgedCluster(TaskWorld& world, const std::string& settings)
    : world_(world), model_(reading_count(world.knobs())) {
  for (std::uint32_t node = 0; node < world_.nodes().size(); ++node) {
    for (std::uint32_t other = 0; other < node; ++other) {
      world_.stage().network.set_rate(other, node, link_bytes_per_second);
    }
  }
  world_.create_stream("A", settings);
  world_.wait(seconds(1));
  connect();
  schedule_sensor();
  world_.stage().checks.push_back(this);
}

AgedCluster::~AgedCluster() {
  *is_alive_ = false;
  std::erase(world_.stage().checks, this);
  world_.stage().phase.clear();
  disconnect();
}

void AgedCluster::connect() {
  client_.emplace(world_.stage(), any_node(), "the task's client", "inbox.*,push");
  sensor_.emplace(world_.stage(), any_node(), "the sensor", "sensor");
  sensor_sent_at_.reset();
  sensor_due_at_ = world_.now() + sensor_interval;
  world_.wait(sensor_interval);  // until the other servers know the subscriptions
}

void AgedCluster::disconnect() {
  for (std::optional<LoadConnection>* const connection : {&client_, &sensor_}) {
    if (connection->has_value()) {
      (*connection)->close();
      connection->reset();
    }
  }
}

void AgedCluster::check(bool is_true, const std::string& otherwise) const {
  require(is_true, "during " + world_.stage().phase + ": " + otherwise);
}

void AgedCluster::report(const std::string& kind, const std::string& details) {
  const std::string text = "during " + world_.stage().phase + ": " + kind;
  if (is_metered() && reported_.insert(text).second) {
    world_.stage().delays.push_back(text + details);
  }
}

void AgedCluster::expect_within(Duration limit, Instant start, const std::string& what) {
  if (const Duration wait = world_.now() - start; wait > limit) {
    report(what, " waits " + rounded_duration_text(wait.nanoseconds / 1000));
  }
}

void AgedCluster::on_step(std::uint32_t node, const ShardStep& step) {
  for (const HistoryEvent& event : step.output.events) {
    // A server may hand a stream over to balance the leaders, which interrupts nobody.
    const bool is_election =
        (event.kind == EventKind::leader_lost && !excused_.contains(node)) ||
        (event.kind == EventKind::stepped_down && !mentions(event.detail, "transfer"));
    elections_ += is_election ? 1 : 0;
    if (is_election && client_.has_value()) {
      report("an election without a fault",
             "; node " + number_text(node) + " reports: " + event_text(event));
    }
  }
}

void AgedCluster::schedule_sensor() {
  world_.stage().agenda.add(world_.now() + poll_interval * (sensor_ ? 1 : 100),
                            [this, is_alive = is_alive_] {
                              if (*is_alive) {
                                poll_sensor();
                                schedule_sensor();
                              }
                            });
}

void AgedCluster::poll_sensor() {
  if (!sensor_.has_value() || !has_readings_) {
    return;
  }
  sensor_->read([this](const Frame& frame) {
    if (number_in(frame.payload(), "seq") == 0) {
      report("the sensor is refused", ": " + answer_of(frame));
    }
    const Instant sent_at = sensor_sent_at_.value_or(world_.now());
    expect_within(sensor_wait_max, sent_at, "the sensor");
    Duration& longest = world_.stage().result.longest_wait;
    longest = std::max(longest, world_.now() - sent_at);
    sensor_sent_at_.reset();
  });
  if (sensor_sent_at_.has_value() && world_.now() - *sensor_sent_at_ > seconds(5)) {
    report("the sensor gets no acknowledgement", "");
    sensor_sent_at_.reset();
  }
  if (!sensor_sent_at_.has_value() && world_.now() >= sensor_due_at_) {
    sensor_->publish("A.sensor", "sensor", number_text(++sensor_count_));
    sensor_->flush();
    sensor_sent_at_ = world_.now();
    sensor_due_at_ = world_.now() + sensor_interval;
  }
}

void AgedCluster::wait_until(const std::string& otherwise, const std::function<bool()>& is_done) {
  const Instant end = world_.now() + result_timeout;
  while (!is_done()) {
    check(world_.now() < end, otherwise);
    client_->flush();
    world_.wait(poll_interval);
    client_->read([this](const Frame& frame) {
      // A consumer delivers under the subject of the message.
      const std::optional<Delivery> delivery = read_delivery(frame.reply);
      inboxes_[delivery.has_value() ? delivery->consumer : frame.subject].push_back(frame);
    });
  }
}

std::string AgedCluster::new_inbox() { return "inbox." + number_text(++inbox_count_); }

std::string AgedCluster::ask(const std::string& subject, const std::string& body) {
  std::string inbox = new_inbox();
  client_->publish(subject, inbox, body);
  return inbox;
}

std::string AgedCluster::answer(const std::string& inbox) {
  wait_until("a request gets no answer", [&] { return !inboxes_[inbox].empty(); });
  const Frame frame = inboxes_.extract(inbox).mapped().front();
  check(status_of(frame) == 0 && number_in(frame.payload(), "err_code") == 0,
        "a request fails: " + answer_of(frame));
  return std::string(frame.payload());
}

std::string AgedCluster::api(const std::string& name, const std::string& body) {
  return answer(ask("$JS.API." + name, body));
}

std::string AgedCluster::stream_request(const std::string& name, const std::string& settings) {
  return R"({"name":")" + name + R"(","subjects":[")" + name +
         R"(.>"],"allow_direct":true,"num_replicas":3)" + settings + "}";
}

std::string AgedCluster::ask_for_consumer(const std::string& stream, const std::string& name,
                                          const std::string& settings) {
  return ask(
      "$JS.API.CONSUMER.CREATE." + stream + "." + name,
      R"({"stream_name":")" + stream + R"(","config":{"name":")" + name + "\"," + settings + "}}");
}

// Only the last message of a chunk asks for an acknowledgement.
void AgedCluster::store(std::uint64_t count, const MessageOf& message_of) {
  constexpr std::uint64_t chunk_messages = 256;  // as many as the benchmarks keep in flight
  constexpr std::uint64_t chunk_bytes = 131'072;
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  for (std::uint64_t number = 1; number <= count; ++number) {
    const Message message = message_of(number);
    bytes += message.payload.size();
    const bool ends_chunk = ++messages == chunk_messages || bytes >= chunk_bytes || number == count;
    const std::string inbox = ends_chunk ? new_inbox() : "";
    if (message.headers.empty()) {
      client_->publish(message.subject, inbox, message.payload);
    } else {
      client_->publish_with_headers(message.subject, inbox, message.headers, message.payload);
    }
    if (ends_chunk) {
      answer(inbox);
      messages = bytes = 0;
    }
  }
}

void AgedCluster::store_readings(const std::function<std::string(std::uint64_t)>& headers) {
  begin("the first readings");
  store(readings(), [&headers](std::uint64_t sequence) {
    return Message{ReadingModel::Filter::device(sequence).subject(), number_text(sequence),
                   headers ? headers(sequence) : ""};
  });
  check(number_in(api("STREAM.INFO.A"), "last_seq") == readings(), "readings are not stored");
  has_readings_ = true;
}

std::string AgedCluster::key_subject(std::uint64_t number) {
  return "B." + number_text((number - 1) / keys_per_group) + "." + number_text(number);
}

void AgedCluster::store_bucket() {
  begin("the first keys");
  api("STREAM.CREATE.B", stream_request("B", R"(,"max_msgs_per_subject":1)"));
  store(keys(), [](std::uint64_t number) {
    return Message{key_subject(number), number_text(number)};
  });
}

void AgedCluster::cause_checkpoints() {
  begin("the checkpoints after " + world_.stage().phase);
  if (!std::exchange(has_filler_, true)) {
    api("STREAM.CREATE.F", stream_request("F", R"(,"max_msgs":1)"));
  }
  store(is_metered() ? 1000 : 100, [](std::uint64_t /*number*/) {
    return Message{"F.x", std::string(16'000, 'f')};
  });
}

void AgedCluster::require_model() {
  std::string difference;
  const auto is_equal = [&] {
    const std::string info = api("STREAM.INFO.A", R"({"subjects_filter":"A.*.*"})");
    for (std::uint64_t device = 0; device < ReadingModel::devices; ++device) {
      const ReadingModel::Filter filter = ReadingModel::Filter::device(device);
      const std::uint64_t stored = number_in(info, filter.subject());
      if (const std::uint64_t expected = model_.sequences(filter).size(); stored != expected) {
        difference = filter.subject() + " has " + number_text(stored) + " readings instead of " +
                     number_text(expected);
        return false;
      }
    }
    return true;
  };
  for (const Instant end = world_.now() + result_timeout; !is_equal(); world_.wait(seconds(1))) {
    check(world_.now() < end, difference);
  }
}

void AgedCluster::survive(const std::string& phase, const std::function<void()>& fault) {
  begin(phase);
  disconnect();
  world_.wait(milliseconds(100));
  fault();
  world_.end_faults();
  wait_for_replicas(world_, "A");
  connect();
}

void AgedCluster::restart_gracefully(std::uint32_t node) {
  const std::uint64_t before = elections_;
  excuse(node);
  survive("an orderly restart", [&] {
    world_.inject({FaultKind::stop, {node}, {}, 3'000'000, 0});
  });
  if (elections_ > before) {
    report("streams are not handed over",
           "; replicas that lose their leader: " + number_text(elections_ - before));
  }
}

void AgedCluster::restart_somehow() {
  const auto hit = [this](FaultKind kind, std::uint32_t distance_from_leader) {
    world_.inject({kind, {(world_.leader_of("A") + distance_from_leader) % 3}, {}, 3'000'000, 0});
  };
  // Three consecutive seeds take them in turn.
  if (const std::uint64_t kind = world_.stage().scenario.seed % 3; kind == 1) {
    survive("a restart of all servers", [this] { world_.restart_all(); });
  } else if (kind == 2) {
    survive("the replacement of a volume", [&hit] { hit(FaultKind::wipe, 1); });
  } else {
    survive("a crash of the leader", [&hit] { hit(FaultKind::crash, 0); });
  }
}

}  // namespace rubus::sim
