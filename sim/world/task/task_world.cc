#include "sim/world/task/task_world.h"

#include <algorithm>
#include <cstring>
#include <memory>

#include "engine/base/checksum.h"
#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/world/replicas.h"

namespace rubus::sim {

namespace {

constexpr Duration answer_time = seconds(3);
constexpr std::uint64_t insufficient_resources = 10023;
constexpr std::string_view subscription_sid = "sub:";  // followed by the subject

std::string incompressible(std::size_t bytes, RandomStream& random) {
  std::string text(bytes, '\0');
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random.next();
    std::memcpy(text.data() + at, &word, std::min(sizeof word, bytes - at));
  }
  return text;
}

}  // namespace

void require(bool is_true, const std::string& otherwise) {
  if (!is_true) {
    throw TaskFailure(otherwise);
  }
}

std::uint64_t number_in(std::string_view text, std::string_view key) {
  return static_cast<std::uint64_t>(json_number(text, key));
}

bool mentions(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::int64_t draw(TaskWorld& world, std::uint64_t end) {
  return static_cast<std::int64_t>(world.random().below(end));
}

std::uint64_t token_number(std::string_view subject, std::size_t index) {
  for (; index > 0; --index) {
    subject.remove_prefix(subject.find('.') + 1);
  }
  return parse_unsigned(subject.substr(0, subject.find('.'))).value_or(0);
}

void crash_any(TaskWorld& world) {
  Node& node = world.nodes()[world.random().below(world.nodes().size())];
  if (node.is_up()) {
    node.end(draw(world, 2) == 0);
    node.start_later(draw(world, 3'000'000));
  }
}

void move_leader(TaskWorld& world, const std::string& stream, std::uint32_t node) {
  world.eventually(seconds(30), "a replica does not catch up and take over", [&] {
    world.request("$JS.API.STREAM.LEADER.STEPDOWN." + stream,
                  R"({"placement":{"preferred":"node)" + number_text(node) + "\"}}");
    world.wait(milliseconds(500));
    return world.leader_of(stream) == node;
  });
}

void wait_for_replicas(TaskWorld& world, const std::string& stream, const std::string& without) {
  world.eventually(seconds(60), "the stream does not regain three replicas", [&] {
    const std::string info(world.request("$JS.API.STREAM.INFO." + stream, {}).payload());
    constexpr std::string_view current = R"("current":true)";
    return info.find(current) != info.rfind(current) && !mentions(info, without) &&
           !mentions(info, "desired");
  });
  const std::string difference = compare_replicas(world.nodes(), true);
  require(difference.empty(), difference);
}

void store_messages(TaskWorld& world, const std::string& subject, std::size_t count) {
  world.eventually(seconds(60), "publishes are not acknowledged", [&] {
    count -= world.publish(std::vector<Publish>(count, {subject, 500})).stored;
    return count == 0;
  });
}

TaskWorld::TaskWorld(Stage& stage, Nodes& nodes, Errands& errands, Faults& faults, Clients& clients,
                     std::function<void()> happen)
    : stage_(stage),
      nodes_(nodes),
      errands_(errands),
      faults_(faults),
      clients_(clients),
      happen_(std::move(happen)),
      injector_(stage, nodes, faults),
      random_(stage.scenario.seed, "task") {
  clients_.on_message = [this](std::uint32_t /*client*/, const Frame& frame) {
    if (frame.sid.starts_with(subscription_sid)) {
      received_.push_back(frame);
      return;
    }
    // A consumer delivers under the subject of the message.
    const std::string inbox = frame.reply.empty() ? frame.subject : "in." + number_text(requests_);
    if (!answers_.try_emplace(inbox, frame).second) {
      answered_twice_ = inbox;
    }
  };
  for (Node& node : nodes_) {
    node.disk(0).set_room(volume_bytes());
  }
  ScenarioStep open;
  open.kind = StepKind::open;
  open.connect.no_responders = true;
  clients_.play(open);
  clients_.keep_listening(0, "in.*");
  for (open.client = 1; open.client < clients_.size(); ++open.client) {
    open.connect.user = open.connect.password = stage_.scenario.users[open.client].name;
    clients_.play(open);
    clients_.keep_listening(open.client, "in.*");
  }
}

std::uint64_t TaskWorld::most_used_bytes() {
  std::uint64_t most = 0;
  for (Node& node : nodes_) {
    std::uint64_t used = 0;
    for (const DiskFile file : node.disk(0).files()) {
      used += node.disk(0).size_of(file);
    }
    most = std::max(most, used);
  }
  return most;
}

bool TaskWorld::run_until(Duration limit, const std::function<bool()>& is_done) {
  const Instant end = stage_.now + limit;
  while (!is_done()) {
    if (stage_.agenda.empty() || stage_.agenda.next() > end) {
      stage_.now = end;
      return false;
    }
    happen_();
    if (stage_.has_failed()) {
      throw TaskFailure(stage_.result.violations.front());
    }
  }
  return true;
}

void TaskWorld::wait(Duration time) {
  run_until(time, [] { return false; });
}

void TaskWorld::eventually(Duration limit, const std::string& what,
                           const std::function<bool()>& attempt) {
  Instant end = stage_.now + limit;
  bool has_paused_faults = false;
  while (!attempt()) {
    if (stage_.now >= end) {
      require(injector_.is_running(), what);
      injector_.stop();
      has_paused_faults = true;
      end = std::max(stage_.now, stage_.calm.last_end()) + limit;
    }
    wait(milliseconds(250));
  }
  if (has_paused_faults) {
    injector_.start();
  }
}

std::uint64_t TaskWorld::metric(Node& node, const std::string& name) {
  const std::string page = monitor(node, "/metrics");
  const std::size_t sample = page.find("\n" + name + "{");
  require(sample != std::string::npos, "a node does not report " + name);
  return std::stoull(page.substr(page.find("} ", sample) + 2));
}

std::string TaskWorld::monitor(Node& node, const std::string& path) {
  const auto body = std::make_shared<std::string>();
  errands_.probe(node, path, [body](const MonitorReply& reply) { *body = reply.body; });
  run_until(answer_time, [&body] { return !body->empty(); });
  return *body;
}

// Also waits for elections, and for the bytes that a partition held back.
void TaskWorld::wait_until_healthy() {
  wait(std::max(stage_.now, stage_.calm.last_end()) - stage_.now + seconds(6));
  for (Node& node : nodes_) {
    const Instant end = stage_.now + seconds(60);
    for (std::string health; !mentions(health = monitor(node, "/healthz"), R"("ok")");) {
      require(stage_.now < end, "node " + number_text(node.number()) +
                                    " stays unhealthy after the faults: " + health);
      wait(seconds(1));
    }
  }
}

void TaskWorld::end_faults() {
  const bool was_running = injector_.is_running();
  injector_.stop();
  wait_until_healthy();
  // A restart makes the node read the files. The others have time to elect a leader.
  if (Node* const corrupted = was_running ? injector_.corrupt_open_files() : nullptr) {
    wait(seconds(3));
    inject({FaultKind::crash, {corrupted->number()}, {}, 3'000'000, 0});
    wait_until_healthy();
  }
}

void TaskWorld::restart_all() {
  for (Node& node : nodes_) {
    node.end(false);
    node.start_later(static_cast<std::int64_t>(random_.below(200'000)));
  }
  wait(seconds(3));
}

std::string TaskWorld::ask(const std::string& subject, const std::string& body,
                           std::uint32_t client) {
  std::string inbox = "in." + number_text(++requests_);
  clients_.publish(client, {subject, inbox, {}, body});
  return inbox;
}

Frame TaskWorld::request(const std::string& subject, const std::string& body,
                         std::uint32_t client) {
  answers_.clear();
  const std::string inbox = ask(subject, body, client);
  run_until(answer_time, [&] { return answers_.contains(inbox); });
  return answers_[inbox];
}

bool TaskWorld::gets_second_answer() {
  const std::string inbox = "in." + number_text(requests_);
  return run_until(answer_time, [&] { return answered_twice_ == inbox; });
}

void TaskWorld::subscribe(const std::string& subject) {
  ScenarioStep step;
  step.kind = StepKind::subscribe;
  step.subject = subject;
  step.sid = std::string(subscription_sid) + subject;
  clients_.play(step);
}

std::string TaskWorld::api(const std::string& name, const std::string& body, std::uint32_t client) {
  std::string answer;
  eventually(seconds(15), name + " does not succeed", [&] {
    answer = request("$JS.API." + name, body, client).payload();
    return !answer.empty() && number_in(answer, "err_code") == 0;
  });
  return answer;
}

void TaskWorld::create_stream(const std::string& name, const std::string& settings) {
  api("STREAM.CREATE." + name, R"({"name":")" + name + R"(","subjects":[")" + name +
                                   R"(.>"],"allow_direct":true,"num_replicas":)" +
                                   number_text(std::min<std::uint64_t>(nodes_.size(), 3)) +
                                   settings + "}");
  wait(milliseconds(100));
}

std::uint32_t TaskWorld::leader_of(const std::string& stream) {
  const std::string info = api("STREAM.INFO." + stream);
  const std::string_view name = json_member(info, "leader");  // "node2"
  return name.empty() ? 0 : static_cast<std::uint32_t>(name.back() - '0');
}

PublishCounts TaskWorld::publish(const std::vector<Publish>& batch, Duration spacing) {
  answers_.clear();
  std::vector<std::pair<std::string, std::uint64_t>> sent;  // inbox and hash
  for (const Publish& each : batch) {
    const std::string payload = incompressible(each.bytes, random_);
    sent.emplace_back(ask(each.subject, payload), hash_of(payload));
    wait(spacing);
  }
  // A new leader may also repeat the answer to the stream's creation.
  const auto is_answered = [this](const auto& each) { return answers_.contains(each.first); };
  run_until(answer_time, [&] {
    return answers_.size() >= batch.size() && std::ranges::all_of(sent, is_answered);
  });
  PublishCounts counts;
  for (std::size_t at = 0; at < batch.size(); ++at) {
    const std::string_view answer = answers_[sent[at].first].payload();
    if (const std::uint64_t sequence = number_in(answer, "seq"); sequence != 0) {
      acked_[batch[at].subject.substr(0, 1)][sequence] = sent[at].second;
      ++counts.stored;
    } else {
      counts.refused += number_in(answer, "err_code") == insufficient_resources ? 1 : 0;
      counts.failure = answer.empty() ? "no answer" : answer;
    }
  }
  return counts;
}

void TaskWorld::verify(const std::string& stream, std::uint64_t first) {
  constexpr std::size_t sample = 200;
  api("STREAM.INFO." + stream);
  const auto& acked = acked_[stream];
  for (auto at = acked.lower_bound(first); at != acked.end(); ++at) {
    if (random_.below(acked.size()) < sample) {
      const std::string sequence = number_text(at->first);
      Frame answer;
      eventually(seconds(5), "a stream cannot be read", [&] {
        answer = request("$JS.API.DIRECT.GET." + stream, "{\"seq\":" + sequence + "}");
        return !answer.subject.empty() && answer.raw.find("NATS/1.0 503") == std::string::npos;
      });
      require(hash_of(answer.payload()) == at->second,
              "an acknowledged message is lost: " + sequence);
    }
  }
}

}  // namespace rubus::sim
