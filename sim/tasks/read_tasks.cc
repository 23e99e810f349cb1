// Gets that race with writes on a cold cache, with expiry, with a lost leader and with their
// reader.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/model/bucket_history.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"
#include "sim/world/replicas.h"

namespace rubus::sim {
namespace {

using Kind = BucketRead::Kind;

constexpr std::uint64_t groups = 3;           // key k has the subject S.(k % groups).k
constexpr std::uint64_t one_key = 1'000'000;  // as a divisor
const char* const direct_get = "$JS.API.DIRECT.GET.S";
const char* const message_get = "$JS.API.STREAM.MSG.GET.S";

std::uint64_t below(TaskWorld& world, std::uint64_t end) { return world.random().below(end); }

Node& any_node(TaskWorld& world) {
  return world.nodes()[static_cast<std::uint32_t>(below(world, world.nodes().size()))];
}

std::uint64_t header_number(const Frame& frame, std::string_view name) {
  const std::string_view block =
      std::string_view(frame.raw).substr(frame.body_begin, frame.header_size);
  return parse_unsigned(header_value(block, name)).value_or(0);
}

std::string subject_of(std::uint64_t divisor, std::uint64_t remainder) {
  return divisor == 1 ? "S.>"
                      : "S." + number_text(remainder % groups) + "." +
                            (divisor == groups ? "*" : number_text(remainder));
}

std::string request_of(const BucketRead& read) {
  const std::string subject = "\"" + subject_of(read.divisor, read.remainder) + "\"";
  const std::string from = "{\"seq\":" + number_text(read.from);
  switch (read.kind) {
    case Kind::exact:
      return from + "}";
    case Kind::last:
      return "{\"last_by_subj\":" + subject + "}";
    case Kind::next:
      return from + ",\"next_by_subj\":" + subject + "}";
    case Kind::batch:
      return from + ",\"next_by_subj\":" + subject + ",\"batch\":" + number_text(read.batch) + "}";
    case Kind::last_of_each:
      break;
  }
  return "{\"multi_last\":[" + subject + "]" +
         (read.up_to == BucketRead().up_to ? "" : ",\"up_to_seq\":" + number_text(read.up_to)) +
         "}";
}

// One writer and one reader, each on a node of its own choice, between two restarts.
class Race {
 public:
  // An erasure may end a batch. It also takes a first value from a watcher, as does a whole purge.
  enum class Mode : std::uint8_t { watchers, removals, erasures };

  Race(TaskWorld& world, BucketHistory& history, std::uint64_t keys, std::size_t value_bytes)
      : world_(world),
        history_(history),
        keys_(keys),
        value_(value_bytes, 'v'),
        finished_(history.state()),
        answered_(history.state()),
        writer_(world.stage(), any_node(world), "writer", "written"),
        reader_(world.stage(), any_node(world), "reader", "read.*"),
        watcher_(world.stage(), any_node(world), "watcher", "watch") {}

  void put(std::uint64_t key) {
    writer_.publish(subject_of(one_key, key), "written", value_);
    history_.put(key);
  }

  void run(Mode mode) {
    for (int turn = 0; turn < 60; ++turn) {
      const std::optional<std::uint64_t> target = begin_read(mode);
      for (std::uint64_t left = below(world_, 4); left > 0 && !is_removing_; --left) {
        write(mode, left == 1 ? target : std::nullopt);
      }
      exchange(microseconds(draw(world_, 3000)));
    }
  }

  // The keys change all the time, so a count needs several passes and loses its newest matches.
  void run_batches_beside_busy_keys() {
    for (int turn = 0; turn < 150; ++turn) {
      if (open_.size() < 6) {
        OpenRead open{{}, finished_};
        open.read.kind = Kind::batch;
        open.read.divisor = groups;
        open.read.from = 1 + below(world_, history_.last_sequence());
        open.read.batch = 1 + below(world_, keys_);
        const std::string reply = "read." + number_text(++reads_);
        reader_.publish(direct_get, reply, request_of(open.read));
        open_.emplace(reply, open);
      }
      for (std::uint64_t left = below(world_, 30); left > 0; --left) {
        put(below(world_, keys_));
      }
      exchange(microseconds(draw(world_, 3000)));
    }
  }

  void finish() {
    const Instant until = world_.now() + seconds(20);
    while (!open_.empty() || answered_ < history_.state()) {
      require(world_.now() < until,
              "no answer to " + (open_.empty() ? "a write"
                                               : open_.begin()->second.watcher +
                                                     request_of(open_.begin()->second.read)));
      exchange(milliseconds(2));
    }
    writer_.close();
    reader_.close();
    watcher_.close();
  }

 private:
  struct OpenRead {
    BucketRead read;
    std::uint64_t first_state = 0;
    bool is_json = false;
    std::string watcher = {};
    BucketAnswer answer = {};
    std::optional<std::uint64_t> first_values = {};  // num_pending of a watcher's creation
  };

  // Returns a message that the read needs, for the writer to replace or remove.
  std::optional<std::uint64_t> begin_read(Mode mode) {
    if (open_.size() >= 6) {
      return std::nullopt;
    }
    OpenRead open{{}, finished_};
    BucketRead& read = open.read;
    read.kind = static_cast<Kind>(below(world_, mode == Mode::erasures ? 3 : 5));
    if (read.kind != Kind::exact && !one_in(world_, 4)) {
      read.divisor = read.kind == Kind::last || one_in(world_, 3) ? one_key : groups;
      read.remainder = below(world_, std::min(read.divisor, keys_));
    }
    if (read.kind == Kind::last_of_each && one_in(world_, 2)) {
      read.up_to = 1 + below(world_, history_.last_sequence() * 3 / 2);
    } else if (read.kind != Kind::last && read.kind != Kind::last_of_each) {
      read.from = 1 + below(world_, history_.last_sequence());
      read.batch = read.kind == Kind::batch ? 1 + below(world_, 300) : 1;
    }
    const std::string name = number_text(history_.state()) + "_" + number_text(++reads_);
    open.is_json = read.kind < Kind::batch && one_in(world_, 2);
    if (mode == Mode::watchers && read.kind == Kind::last_of_each &&
        read.up_to == BucketRead().up_to) {
      open.watcher = name;
      reader_.publish("$JS.API.CONSUMER.CREATE.S." + name, "read." + name,
                      R"({"stream_name":"S","config":{"ack_policy":"none","deliver_policy":)"
                      R"("last_per_subject","deliver_subject":"watch","filter_subject":")" +
                          subject_of(read.divisor, read.remainder) + "\"}}");
    } else {
      reader_.publish(open.is_json ? message_get : direct_get, "read." + name, request_of(read));
    }
    open_.emplace("read." + name, open);
    const std::vector<std::uint64_t> needed = history_.answer(read, history_.state()).sequences;
    return needed.empty() ? std::nullopt : std::optional(needed[below(world_, needed.size())]);
  }

  // A removal travels apart from publishes, so it is sent alone.
  void write(Mode mode, std::optional<std::uint64_t> target) {
    if (answered_ < history_.state() || !target || one_in(world_, 3)) {
      put(target ? history_.key_of(*target) : below(world_, keys_));
      return;
    }
    is_removing_ = true;
    if (mode == Mode::erasures || one_in(world_, 2)) {
      writer_.publish("$JS.API.STREAM.MSG.DELETE.S", "written",
                      "{\"seq\":" + number_text(*target) +
                          (mode == Mode::erasures ? "}" : ",\"no_erase\":true}"));
      history_.remove(*target);
      return;
    }
    const std::uint64_t divisor = mode != Mode::watchers && one_in(world_, 12) ? 1 : one_key;
    const std::uint64_t remainder = history_.key_of(*target) % divisor;
    writer_.publish(
        "$JS.API.STREAM.PURGE.S", "written",
        R"({"filter":")" + (divisor == 1 ? ">" : subject_of(divisor, remainder)) + "\"}");
    history_.purge(divisor, remainder);
  }

  void exchange(Duration time) {
    reader_.flush();
    writer_.flush();
    watcher_.flush();
    world_.wait(time);
    writer_.read([this](const Frame& frame) {
      require(status_of(frame) == 0 && !mentions(frame.payload(), "error"),
              "a write fails: " + frame.raw);
      finished_ = std::max(finished_, ++answered_);
      is_removing_ = false;
    });
    for (LoadConnection* const connection : {&reader_, &watcher_}) {
      connection->read([this](const Frame& frame) { on_message(frame); });
    }
  }

  void on_message(const Frame& frame) {
    const std::optional<Delivery> delivery = read_delivery(frame.reply);
    const auto found = open_.find(delivery ? "read." + delivery->consumer : frame.subject);
    if (found == open_.end()) {
      return;
    }
    OpenRead& open = found->second;
    std::vector<std::uint64_t>& sequences = open.answer.sequences;
    if (!open.watcher.empty()) {
      if (on_watcher_message(open, frame, delivery)) {
        open_.erase(found);
      }
      return;
    }
    const auto status = open.is_json ? json_number(frame.payload(), "code") : status_of(frame);
    require(status == 0 || status == 204 || (status == 404 && sequences.empty()),
            request_of(open.read) + " fails: " + frame.raw);
    if (status == 0) {
      sequences.push_back(open.is_json ? number_in(frame.payload(), "seq")
                                       : header_number(frame, "Nats-Sequence"));
    }
    if (status != 0 || open.read.kind < Kind::batch) {
      open.answer.pending = status == 204 ? header_number(frame, "Nats-Num-Pending") : 0;
      check(open);
      open_.erase(found);
    }
  }

  // Like nats.go, it takes as many messages for the first values as the creation has announced.
  // Returns true once it has them.
  bool on_watcher_message(OpenRead& open, const Frame& frame,
                          const std::optional<Delivery>& delivery) {
    std::vector<std::uint64_t>& sequences = open.answer.sequences;
    if (delivery) {
      sequences.push_back(delivery->sequence);
      require(delivery->number == sequences.size(), "a watcher's deliveries have a gap");
    } else {
      require(mentions(frame.payload(), "num_pending"), "a watcher is refused: " + frame.raw);
      open.first_values = number_in(frame.payload(), "num_pending");
    }
    if (!open.first_values.has_value() || sequences.size() < *open.first_values) {
      return false;
    }
    sequences.resize(*open.first_values);
    check(open);
    return true;
  }

  void check(const OpenRead& open) {
    const auto state = history_.explain(open.read, open.answer, open.first_state);
    const std::vector<std::uint64_t>& sequences = open.answer.sequences;
    require(
        state.has_value(),
        (open.watcher.empty() ? "no state explains the answer to " : "a watcher differs from ") +
            request_of(open.read) + ": " + number_text(sequences.size()) + " messages from " +
            number_text(sequences.empty() ? 0 : sequences.front()) + ", " +
            number_text(open.answer.pending) + " pending");
    finished_ = std::max(finished_, state.value_or(0));
    if (!open.watcher.empty()) {
      reader_.publish("$JS.API.CONSUMER.DELETE.S." + open.watcher, "read.api", {});
    }
  }

  TaskWorld& world_;
  BucketHistory& history_;
  const std::uint64_t keys_;
  const std::string value_;
  std::uint64_t finished_;  // the newest state that an answer has shown
  std::uint64_t answered_;  // the same, of the writer's answers
  bool is_removing_ = false;
  std::uint64_t reads_ = 0;
  std::map<std::string, OpenRead> open_;  // by reply subject
  LoadConnection writer_;
  LoadConnection reader_;
  LoadConnection watcher_;
};

// Replicas are compared at their last entry, but a follower applies an entry only when it hears of
// the commit. A task that ends right after a write must wait for that.
void wait_for_followers(TaskWorld& world) {
  world.wait(milliseconds(50));  // the last entries are still on their way
  world.eventually(seconds(1), "a follower does not reach its leader's state",
                   [&world] { return compare_replicas(world.nodes(), true).empty(); });
}

// Large values make an answer take several reads, and a long history fills several index pages.
void one_moment(TaskWorld& world) {
  const bool has_history = one_in(world, 2);
  const std::uint64_t values_per_key = has_history ? 50 : 1;
  const std::uint64_t keys = has_history ? 60 : 120;
  const std::size_t value_bytes = has_history ? 100 : 4000;
  world.create_stream("S", R"(,"max_msgs_per_subject":)" + number_text(values_per_key));
  BucketHistory history(values_per_key);
  Race fill(world, history, keys, value_bytes);
  for (std::uint64_t count = 0; count < keys * values_per_key; ++count) {
    fill.put(count % keys);
  }
  fill.finish();
  for (const auto mode : {Race::Mode::watchers, Race::Mode::erasures, Race::Mode::removals}) {
    world.restart_all();
    world.api("STREAM.INFO.S");
    Race race(world, history, keys, value_bytes);
    race.run(mode);
    race.finish();
  }
  wait_for_followers(world);
}

void busy_batches(TaskWorld& world) {
  world.create_stream("S", R"(,"max_msgs_per_subject":1)");
  BucketHistory history(1);
  Race race(world, history, 30 + below(world, 60), 10);
  race.put(0);
  race.run_batches_beside_busy_keys();
  race.finish();
  wait_for_followers(world);
}

// Every replica keeps the replaced values, so the next leader continues with them.
void watcher_outlives_leader(TaskWorld& world) {
  constexpr std::uint64_t keys = 40;
  world.create_stream("S", R"(,"max_msgs_per_subject":1)");
  const auto put = [&](std::uint64_t key) {
    require(world.publish({{subject_of(one_key, key), 100}}).stored == 1, "a put fails");
  };
  for (std::uint64_t key = 0; key < keys; ++key) {
    put(key);
  }
  world.subscribe("watch");
  world.api("CONSUMER.CREATE.S.W",
            R"({"stream_name":"S","config":{"ack_policy":"none","mem_storage":true,)"
            R"("deliver_policy":"last_per_subject","filter_subject":"S.>",)"
            R"("inactive_threshold":60000000000}})");
  for (std::uint64_t received = 0; received < keys;) {
    for (std::uint64_t left = below(world, 20); left > 0; --left) {
      put(below(world, keys));
    }
    move_leader(world, "S", static_cast<std::uint32_t>(below(world, 3)));
    const std::uint64_t batch = std::min(1 + below(world, 20), keys - received);
    world.send({"$JS.API.CONSUMER.MSG.NEXT.S.W", "watch", {}, number_text(batch)});
    world.wait(milliseconds(200));
    const std::vector<Frame> frames = world.take_received();
    require(frames.size() == batch, "a watcher's pull is not served");
    for (const Frame& frame : frames) {
      const Delivery delivery = read_delivery(frame.reply).value_or(Delivery());
      ++received;
      require(delivery.sequence == received && delivery.number == received,
              "a watcher misses its first value " + number_text(received));
    }
  }
  wait_for_replicas(world, "S");
}

// Requests wait for the store or for a leader, so they are served before any timer has run.
void expired_at_start(TaskWorld& world) {
  world.create_stream("S", R"(,"max_age":20000000000,"duplicate_window":1000000000)");
  store_messages(world, "S.lock", 1 + below(world, 300));
  for (Node& node : world.nodes()) {
    node.end(false);
  }
  world.wait(seconds(21));
  for (Node& node : world.nodes()) {
    node.start();
  }
  Node& node = any_node(world);
  while (!node.is_listening()) {
    world.wait(microseconds(100));
  }
  LoadConnection client(world.stage(), node, "client", "answer.*");
  const Instant until = world.now() + seconds(20);
  for (bool is_gone = false, is_created = false; !is_gone || !is_created;) {
    require(world.now() < until, "the stream does not answer after a restart");
    client.publish(one_in(world, 2) ? message_get : direct_get, "answer.get",
                   R"({"last_by_subj":"S.lock"})");
    client.publish_with_headers("S.other", "answer.create",
                                "Nats-Expected-Last-Subject-Sequence: 0\r\n"
                                "Nats-Expected-Last-Subject-Sequence-Subject: S.lock\r\n",
                                "mine");
    client.flush();
    world.wait(milliseconds(2));
    client.read([&](const Frame& frame) {
      const std::int64_t code = json_number(frame.payload(), "code", status_of(frame));
      const bool is_get = frame.subject == "answer.get";
      require(code == 503 || code == (is_get ? 404 : 0),
              "an expired key is still there: " + frame.raw.substr(0, 200));
      (is_get ? is_gone : is_created) |= code != 503;
    });
  }
  client.close();
  wait_for_followers(world);
}

// The leader applies a removal that it cannot commit, and the next leader never has it.
void lost_removal(TaskWorld& world) {
  world.create_stream("S");
  store_messages(world, "S.key", 1);
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection client(world.stage(), world.nodes()[leader], "client", "answer");
  world.wait(milliseconds(50));
  world.inject({FaultKind::partition, {leader}, {}, 4'000'000, 0});
  client.publish("$JS.API.STREAM.PURGE.S", {}, {});
  client.flush();
  world.wait(milliseconds(1 + draw(world, 100)));
  for (const char* const request : {R"({"seq":1})", R"({"last_by_subj":"S.key"})",
                                    R"({"multi_last":["S.>"]})", R"({"seq":1,"batch":5})"}) {
    client.publish(direct_get, "answer", request);
  }
  client.flush();
  world.wait(seconds(12));
  require(number_in(world.api("STREAM.INFO.S"), "messages") == 1, "an isolated leader has purged");
  client.read([](const Frame& frame) {
    require(status_of(frame) != 404, "a get shows a purge that never happened");
  });
  client.close();
}

// A connection that exceeds max_pending is closed, which LoadConnection reports.
void slow_reader(TaskWorld& world) {
  constexpr std::uint64_t count = 120;
  world.create_stream("S");
  for (std::uint64_t key = 0; key < count; ++key) {
    require(world.publish({{subject_of(one_key, key), 50'000}}).stored == 1, "a publish fails");
  }
  for (Node& node : world.nodes()) {
    LoadConnection client(world.stage(), node, "client", "answer");
    client.publish(direct_get, "answer",
                   one_in(world, 2) ? R"({"multi_last":["S.>"]})" : R"({"seq":1,"batch":1000})");
    client.flush();
    world.wait(milliseconds(500 + draw(world, 1000)));
    std::uint64_t received = 0;
    std::optional<std::uint64_t> pending;
    for (const Instant until = world.now() + seconds(30); !pending; world.wait(milliseconds(10))) {
      require(world.now() < until, "a batch does not end");
      client.read([&](const Frame& frame) {
        received += status_of(frame) == 0 ? 1U : 0U;
        if (status_of(frame) == 204) {
          pending = header_number(frame, "Nats-Num-Pending");
        }
      });
    }
    require(received == count && pending == 0U,
            "a slow reader gets " + number_text(received) + " messages");
    client.close();
  }
}

// nats.js ends a listing at the first heartbeat. The first leader stops at its flow control window.
void listing_outlives_leader(TaskWorld& world) {
  constexpr std::size_t keys = 60;
  world.create_stream("S");
  for (std::size_t key = 0; key < keys; ++key) {
    require(world.publish({{"S." + number_text(key), 50'000}}).stored == 1, "a put fails");
  }
  world.subscribe("listing");
  world.api("CONSUMER.CREATE.S.L",
            R"({"stream_name":"S","config":{"name":"L","deliver_subject":"listing",)"
            R"("ack_policy":"none","flow_control":true,"idle_heartbeat":5000000000}})");
  world.wait(milliseconds(draw(world, 300)));
  world.api("STREAM.LEADER.STEPDOWN.S");
  std::size_t received = 0;
  world.eventually(seconds(20), "no heartbeat follows the listing", [&] {
    return std::ranges::any_of(world.take_received(), [&](const Frame& frame) {
      received += status_of(frame) == 0 ? 1U : 0U;
      if (mentions(frame.raw, "100 FlowControl")) {
        world.send({frame.reply, {}, {}, {}});
      }
      return mentions(frame.raw, "100 Idle Heartbeat");
    });
  });
  require(received == keys, "a heartbeat ends the listing after " + number_text(received));
}

// Each value of the sensor is replaced before it commits.
void sample_a_busy_subject(TaskWorld& world) {
  world.create_stream("S", R"(,"allow_msg_schedules":true,"max_msgs_per_subject":1,)"
                           R"("republish":{"src":"S.sample","dest":"sample"})");
  world.subscribe("sample");
  world.send({"S.schedule",
              {},
              "NATS/1.0\r\nNats-Schedule: @every 1s\r\nNats-Schedule-Target: S.sample\r\n"
              "Nats-Schedule-Source: S.sensor\r\n\r\n",
              {}});
  for (const Instant end = world.now() + milliseconds(3800); world.now() < end;) {
    world.send({"S.sensor", {}, {}, "reading"});
    world.wait(milliseconds(1));
  }
  const auto is_sample = [](const Frame& frame) { return frame.payload() == "reading"; };
  require(std::ranges::count_if(world.take_received(), is_sample) >= 3,
          "a schedule stalls on a busy source");
}

// The same for a consumer, which may be a listing that ends when no message remains.
template <bool is_async>
void watch_a_busy_subject(TaskWorld& world) {
  const std::string limit = one_in(world, 2) ? "max_msgs" : "max_msgs_per_subject";
  world.create_stream("S", ",\"" + limit + "\":1" + (is_async ? R"(,"persist_mode":"async")" : ""));
  world.subscribe("watch");
  const std::string acks = one_in(world, 2) ? "none" : "explicit";
  world.api("CONSUMER.CREATE.S.W", R"({"stream_name":"S","config":{"deliver_subject":"watch",)"
                                   R"("max_deliver":1,"ack_policy":")" +
                                       acks + "\"}}");
  for (const Instant end = world.now() + seconds(1); world.now() < end;) {
    world.send({"S.sensor", {}, {}, "reading"});
    world.wait(milliseconds(1));
  }
  Delivery last;
  std::uint64_t ends = 0;
  for (const Frame& frame : world.take_received()) {
    const Delivery next = read_delivery(frame.reply).value_or(Delivery());
    require(next.sequence > last.sequence && next.number == last.number + 1, "a value is repeated");
    ends += next.left == 0 ? 1U : 0U;
    last = next;
  }
  require(last.number >= 20, "a consumer gets " + number_text(last.number) + " busy values");
  require(ends >= 5, "a listing does not end under steady writes");
  wait_for_followers(world);
}

// The leader replaces a value, but cannot commit that. A mirror would not return to a skipped one.
void lost_replacement(TaskWorld& world) {
  world.create_stream("S", R"(,"max_msgs_per_subject":1)");
  require(world.publish({{"S.a", 100}, {"S.b", 100}}).stored == 2, "a put fails");
  world.api("CONSUMER.CREATE.S.W", R"({"stream_name":"S","config":{"ack_policy":"none"}})");
  const std::uint32_t leader = world.leader_of("S");
  LoadConnection client(world.stage(), world.nodes()[leader], "client", "watch");
  world.wait(milliseconds(50));
  world.inject({FaultKind::partition, {leader}, {}, 4'000'000, 0});
  client.publish("S.a", {}, "never committed");
  client.publish("$JS.API.CONSUMER.MSG.NEXT.S.W", "watch", "1");
  client.flush();
  world.wait(seconds(12));
  std::string subjects;
  client.read([&subjects](const Frame& frame) { subjects += frame.subject; });
  require(subjects == "S.a", "a consumer skips an acknowledged value, and gets " + subjects);
  client.close();
}

}  // namespace

std::vector<Task> read_tasks() {
  std::vector<Task> tasks = {
      {.name = "reads/one_moment", .play = one_moment, .nodes = {1, 3}},
      {.name = "reads/watcher_outlives_leader", .play = watcher_outlives_leader, .nodes = {3}},
      {.name = "reads/listing", .play = listing_outlives_leader, .nodes = {3}},
      {.name = "reads/expired_at_start", .play = expired_at_start, .nodes = {1, 3}},
      {.name = "reads/busy_batches", .play = busy_batches, .nodes = {1}},
      {.name = "reads/lost_removal", .play = lost_removal, .nodes = {3}},
      {.name = "reads/sampled", .play = sample_a_busy_subject, .nodes = {1, 3}},
      {.name = "reads/busy_subject", .play = watch_a_busy_subject<false>, .nodes = {1, 3}},
      {.name = "reads/busy_async", .play = watch_a_busy_subject<true>, .nodes = {1}},
      {.name = "reads/lost_replacement", .play = lost_replacement, .nodes = {3}},
      {.name = "reads/slow_reader", .play = slow_reader, .nodes = {1, 3}},
  };
  for (Task& task : tasks) {
    task.store_mib = task.play == slow_reader ? 64 : 8;
    task.memory_mib = 128;
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) {
      scenario.knobs.disk_us = 3000;
      scenario.knobs.max_pending = std::int64_t{2} << 20U;
      scenario.knobs.index_cache = static_cast<std::int64_t>(scenario.seed / 2 % 2);
    };
  }
  return tasks;
}

}  // namespace rubus::sim
